package history_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/history"
)

// The admin API drops the key of an event if it is not valid.
func TestIDIsAValidKey(t *testing.T) {
	t.Parallel()
	names := []string{"", "POST /a/{id}", `""`, "a\n\x00\xff", strings.Repeat("长", 200), strings.Repeat("x", 1000)}
	for _, route := range names {
		for _, source := range names {
			_, scope, id := history.Pack(history.NewRoute(route, source), history.KeyFound)
			key, err := idem.ParseKey(scope + "/" + id)
			require.NoError(t, err)
			gotRoute, gotSource, ok := history.Route(key.ID).Split()
			require.True(t, ok, key.ID)
			for name, got := range map[string]string{route: gotRoute, source: gotSource} {
				require.True(t, got == name || len(name) > 100 && got != "" && strings.HasPrefix(name, got), "%q became %q", name, got)
			}
		}
	}
}
