package kind

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCheck(t *testing.T) {
	t.Parallel()
	for _, name := range []string{HTTP, RPC, Run} {
		require.NoError(t, Check(name, nil))
		for _, value := range []string{`{"id":7}`, "null", "1", "\x00\x00\x00\x00"} {
			require.Error(t, Check(name, []byte(value)), "%s: %q", name, value)
			require.NoError(t, Check(Func, []byte(value)))
		}
	}
}
