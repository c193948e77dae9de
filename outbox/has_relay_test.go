package outbox

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestMarkOfADeadRelayIsNoRelay(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events.db")
	for _, running := range []bool{true, false} {
		store, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
		require.NoError(t, err)
		o, err := New(store)
		require.NoError(t, err)
		if running {
			require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error {
				return putJSON(tx.Bucket(o.relayBucket()), keyRun, runMark{Owner: store.Owner(), ID: "1"})
			}))
		}
		has, err := o.HasRelay(t.Context())
		require.NoError(t, err)
		require.Equal(t, running, has)
		require.NoError(t, store.Close())
	}
}
