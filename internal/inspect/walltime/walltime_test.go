package walltime_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/convention/forever"
	"github.com/idembolt/idem/internal/inspect/walltime"
)

func TestOffsetLeavesAPermanentExpiry(t *testing.T) {
	offset, now := walltime.Offset(time.Hour), time.Now()
	require.Equal(t, now.Add(time.Hour), offset.Wall(now))
	require.Equal(t, forever.Time, offset.Wall(forever.Time))
	require.Equal(t, forever.Time, offset.Store(forever.Time))
}
