package probe

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseCount(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{
		" 12\n": 12, "0": 0, "[]": 0, `[{"id":1},{"id":2}]`: 2, `{"charges": 3}`: 3, `{"object":"list","total":4,"data":[1]}`: 4,
	} {
		got, err := parseCount([]byte(text))
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for _, text := range []string{"", "many", "1.5", "null", "{}", `{"page":1,"total":2}`, "1\n2"} {
		_, err := parseCount([]byte(text))
		require.Error(t, err, text)
	}
}
