package disk

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSharedFoldersOfAMountTable(t *testing.T) {
	t.Parallel()
	const table = `21 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw
30 21 0:31 / /a\040-\040b rw,relatime - 9p a rw,trans=virtio
31 21 0:3 /data /records rw,relatime shared:7 master:2 - virtiofs host rw
32 21 0:33 / /virtiofs rw - fuse.sshfs 9p rw
33 21 0:34 /a /a rw - fakeowner /run/host_mark/Users rw,fakeowner
34 21 0:35 /b /b rw - fuse.grpcfuse grpcfuse rw
35 21 0:36 / /c rw - vboxsf c rw
`
	for id, want := range map[string]string{
		"21": "", "30": "9P", "31": "virtiofs", "32": "", "3": "", "": "",
		"33": "Docker Desktop's fakeowner", "34": "Docker Desktop's gRPC FUSE", "35": "VirtualBox's vboxsf",
	} {
		require.Equal(t, want, sharedFolders[mountType(table, id)], id)
	}
	own, err := os.ReadFile("/proc/self/mountinfo")
	require.NoError(t, err)
	require.Equal(t, "proc", mountType(string(own), MountID("/proc/self")))
	require.Empty(t, SharedFolderFS("/proc/self/no such file"))
}
