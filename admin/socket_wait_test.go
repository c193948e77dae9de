package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/platform/disk"
)

func TestWaitingSocketSparesAFullVolume(t *testing.T) {
	t.Parallel()
	full := disk.Space{Full: true, Blocks: 100, Inodes: 5}
	for name, c := range map[string]struct {
		ago         time.Duration
		before, now disk.Space
		due         bool
	}{
		"full and unchanged":            {spaceRetry, full, full, false},
		"the same, five minutes later":  {hopelessRetry, full, full, true},
		"root has gained blocks":        {spaceRetry, full, disk.Space{Full: true, Blocks: 200, Inodes: 5}, true},
		"an inode is free":              {spaceRetry, full, disk.Space{Full: true, Blocks: 100, Inodes: 6}, true},
		"only the user's quota is full": {spaceRetry, disk.Space{Blocks: 9}, disk.Space{Blocks: 9}, true},
		"the state is unknown":          {spaceRetry, disk.Space{}, disk.Space{}, true},
	} {
		require.Equal(t, c.due, lastAttempt{time.Now().Add(-c.ago), c.before}.allowsAnother(c.now), name)
	}
}
