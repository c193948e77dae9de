//go:build record

package upgrade_test

import (
	"bytes"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestRecordSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(heldAt))
		g, err := idem.OpenShared(release.db)
		require.NoError(t, err)
		callSeen(t, g, "original", "original")
		time.Sleep(seenRenewal)
		callSeen(t, g, "duplicate", "original", idem.WithSlidingRetention())
		require.NoError(t, g.Close())
		for range seenPrograms {
			g, err = idem.OpenShared(release.db)
			require.NoError(t, err)
			callSeen(t, g, "duplicate", "original")
			require.NoError(t, g.Close())
		}
	})
	image, err := os.ReadFile(release.db)
	require.NoError(t, err)
	require.True(t, bytes.Contains(image, []byte(`"appendices"`)), "the counts were not appended")
}
