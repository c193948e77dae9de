package period

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestZoneAssignedBeforeInitialization(t *testing.T) {
	require.True(t, IsMachineZone(time.Local))
	local, tz := initialLocal, initialTZ
	t.Cleanup(func() { initialLocal, initialTZ = local, tz })
	t.Setenv("TZ", "")
	initialTZ = ""
	shanghai, err := time.LoadLocation("Asia/Shanghai")
	require.NoError(t, err)
	for _, initialLocal = range []*time.Location{shanghai, time.UTC, time.FixedZone("CST", 8*3600), time.FixedZone("", 3600)} {
		require.False(t, IsMachineZone(initialLocal), "%q", initialLocal)
	}
}
