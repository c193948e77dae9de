package naming

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// FuzzParse checks that an id gives back its place and time, even if the place looks like an id itself.
func FuzzParse(f *testing.F) {
	for _, place := range []string{"orders/0/17", "", "a@idem.1.0123abcd", "a@idem", strings.Repeat("p", 240)} {
		f.Add(place, int64(1_790_000_000_123_456_789), []byte("body"))
	}
	f.Add("a", int64(-1), []byte{})
	f.Fuzz(func(t *testing.T, place string, nanos int64, content []byte) {
		if m, ok := ParseMessageID(place); ok {
			require.True(t, strings.HasSuffix(place[1:], m.suffix))
		}
		written := time.Unix(0, nanos)
		id := MessageID(place, written, content)
		if id == place {
			require.Greater(t, len(place+"@idem.-9223372036855.0123abcd"), maxIDBytes)
			return
		}
		require.LessOrEqual(t, len(id), maxIDBytes)
		m, ok := ParseMessageID(id)
		require.Equal(t, place != "", ok)
		if ok {
			require.Equal(t, id, place+m.suffix)
			require.Equal(t, written.UnixMilli(), m.written.UnixMilli())
			require.Equal(t, m.Former(place), m.Former(id))
		}
	})
}
