package records

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestRetentionCovering(t *testing.T) {
	for life, want := range map[time.Duration]string{
		0: "1m", 61 * time.Second: "2m", 24*time.Hour - time.Second: "24h", 72 * time.Hour: "3d", 73 * time.Hour: "4d",
		idem.MaxRetention + time.Hour: "1830d",
	} {
		require.Equal(t, want, retentionCovering(life), life)
	}
}
