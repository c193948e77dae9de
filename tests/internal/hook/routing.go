package hook

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// WaitForRouting waits until a service looks up the keys of all runs through its routing filter.
// It needs a synctest bubble.
func WaitForRouting(t *testing.T, s *idem.BoltStore) {
	t.Helper()
	time.Sleep(time.Second)
	require.NotEmpty(t, Runs(s))
	for _, r := range Runs(s) {
		require.True(t, r.IsRouted(), "run %d is not routed", r.ID)
	}
}
