package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/platform/diskspace"
)

func TestWaitingSocketSparesAFullVolume(t *testing.T) {
	t.Parallel()
	full := diskspace.State{Full: true, Blocks: 100, Inodes: 5}
	for name, c := range map[string]struct {
		ago         time.Duration
		before, now diskspace.State
		due         bool
	}{
		"full and unchanged":            {spaceRetry, full, full, false},
		"the same, five minutes later":  {hopelessRetry, full, full, true},
		"root has gained blocks":        {spaceRetry, full, diskspace.State{Full: true, Blocks: 200, Inodes: 5}, true},
		"an inode is free":              {spaceRetry, full, diskspace.State{Full: true, Blocks: 100, Inodes: 6}, true},
		"only the user's quota is full": {spaceRetry, diskspace.State{Blocks: 9}, diskspace.State{Blocks: 9}, true},
		"the state is unknown":          {spaceRetry, diskspace.State{}, diskspace.State{}, true},
	} {
		require.Equal(t, c.due, lastAttempt{time.Now().Add(-c.ago), c.before}.allowsAnother(c.now), name)
	}
}
