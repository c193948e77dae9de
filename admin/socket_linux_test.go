package admin_test

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestOtherUsers: another user gets nothing, even where somebody has opened the modes of folder and socket.
func TestOtherUsers(t *testing.T) {
	t.Parallel()
	needs.Root(t)
	needs.Programs(t, "curl")
	path := shortStore(t)
	g, err := idem.Open(path, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	defer g.Close()
	ask := func(uid uint32) (string, error) {
		curl := exec.CommandContext(t.Context(), "curl", "--silent", "--show-error", "--unix-socket", path+admin.SocketSuffix, "http://idem/v1/info")
		curl.Dir = "/"
		curl.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
		out, err := curl.CombinedOutput()
		return string(out), err
	}
	const nobody = 65534
	require.NoError(t, os.Chmod(filepath.Dir(path), 0o755))
	look := exec.CommandContext(t.Context(), "test", "-S", path+admin.SocketSuffix)
	look.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	require.NoError(t, look.Run(), "the other user must reach the directory")
	_, err = ask(nobody)
	require.Error(t, err)
	require.NoError(t, os.Chmod(path+admin.SocketSuffix, 0o666))
	out, err := ask(nobody)
	require.Error(t, err, "%s", out)
	require.NotContains(t, out, "store_time")
	out, err = ask(0)
	require.NoError(t, err)
	require.Contains(t, out, "store_time")
}

// knock becomes another user and connects to every socket that there may be in a folder. It ends when it was let in or its
// input ends.
const knock = `
import os, select, socket, sys
folder = sys.argv[1]
os.setgroups([]); os.setgid(65534); os.setuid(65534)
os.listdir(folder)  # a refusal proves nothing unless this user can reach the folder
print("begun", flush=True)
while not select.select([sys.stdin], [], [], 0)[0]:
    for name in ["idem.db.sock"] + [made + "/s" for made in os.listdir(folder)]:
        with socket.socket(socket.AF_UNIX) as s:
            if s.connect_ex(folder + "/" + name) == 0:
                sys.exit("connected to " + name)
`

// TestOtherUsersWhileTheSocketIsMade has another user try to connect all the time while sockets come and go, in a folder that
// everybody may use and without a umask. No moment is early enough.
func TestOtherUsersWhileTheSocketIsMade(t *testing.T) { // not parallel: the umask is that of the process
	needs.Root(t)
	needs.Programs(t, "python3")
	path := shortStore(t)
	require.NoError(t, os.Chmod(filepath.Dir(path), 0o777))
	defer syscall.Umask(syscall.Umask(0))
	cmd := exec.CommandContext(t.Context(), "python3", "-c", knock, filepath.Dir(path))
	var said strings.Builder
	cmd.Stderr = &said
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	for range 200 {
		g, err := idem.Open(path, admin.Socket(admin.Config{}))
		require.NoError(t, err)
		require.NoError(t, g.Close())
	}
	require.NoError(t, in.Close())
	require.NoError(t, cmd.Wait(), "%s", &said)
}

// TestLongPath serves a socket whose name is longer than the system takes.
func TestLongPath(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), strings.Repeat("d", 120))
	require.NoError(t, os.Mkdir(dir, 0o700))
	path := filepath.Join(dir, "idem.db")
	g, err := idem.Open(path, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	defer g.Close()
	c, err := admin.Dial(t.Context(), path)
	require.NoError(t, err)
	info, err := c.Info(t.Context())
	require.NoError(t, err)
	require.Equal(t, path, info.Path)
}
