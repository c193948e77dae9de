package shown_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/inspect/shown"
)

func TestOffsetLeavesAPermanentExpiry(t *testing.T) {
	offset, now := shown.ClockOffset(time.Hour), time.Now()
	require.Equal(t, now.Add(time.Hour), offset.Wall(now))
	require.Equal(t, expiry.Forever, offset.Wall(expiry.Forever))
	require.Equal(t, expiry.Forever, offset.Store(expiry.Forever))
}
