package items

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTimeWithoutSecondsIsARespelling(t *testing.T) {
	for _, c := range []struct {
		earlier, now string
		alike        bool
	}{
		{"2026-09-14 10:15:42", "9/14/2026 10:15", true},
		{"2026-09-01 10:15:42", "9/1/2026 10:15", true},
		{"01.09.2026 10:15:42", "01.09.26 10:15", true},
		{"2026-09-14T16:03:07.250Z", "9/14/26 4:03 PM", true},
		{"9/1/2026 4:03:07 PM", "9/1/2026 16:03", true},
		{"10:15:42", "10:15", true},
		{"2026-09-14 00:00:42", "2026-09-14 0:00", true},
		{"2026-09-14 00:00:42", "2026-09-14", false},
		{"2026-09-14 10:15:42", "2026-09-14 10:15:00", false},
		{"2026-09-14 10:15:42", "2026-09-14 10:15:43", false},
		{"2026-09-14 10:15:42", "2026-09-14 10:16", false},
		{"2026-09-14 10:15", "2026-09-14 10:15:42", false},
		{"00:11:22:33", "00:11:33", false},
	} {
		for _, other := range [][2]string{{"Ada", "Ada"}, {"08:00:01", "08:00:01"}, {"08:00:01", "8:00"}} {
			_, s := spellingsOf(t, "{time}|{other}")
			require.NoError(t, s.Add(c.earlier+"|"+other[0]))
			ids, err := s.Like([]string{c.now, other[1]})
			require.NoError(t, err)
			require.Equal(t, c.alike, len(ids) == 1, "%v, %q", c, other)
		}
	}
}
