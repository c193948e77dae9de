package netfs

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSharedFoldersOfAMountTable(t *testing.T) {
	t.Parallel()
	const table = `21 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw
30 21 0:31 / /a\040-\040b rw,relatime - 9p a rw,trans=virtio
31 21 0:3 /data /records rw,relatime shared:7 master:2 - virtiofs host rw
32 21 0:33 / /virtiofs rw - fuse.sshfs 9p rw
`
	for device, want := range map[string]string{"254:0": "", "0:31": "9P", "0:3": "virtiofs", "0:33": "", "0:99": ""} {
		require.Equal(t, want, sharedFolders[mountType(table, device)], device)
	}
	require.Empty(t, SharedFolder("/proc/self/no such file"))
}
