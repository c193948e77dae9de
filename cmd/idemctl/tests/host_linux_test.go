package tests

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// idleProxy are the arguments of a proxy that gets no request.
var idleProxy = []string{"proxy", "--to", "http://127.0.0.1:1", "--listen", "127.0.0.1:0", "--scope", "web", "--credentials", "none"}

// awaitService waits until the socket of the shop's store answers.
func (s *shop) awaitService(t *testing.T) {
	t.Helper()
	require.Eventually(t, func() bool {
		client, err := admin.Dial(t.Context(), filepath.Join(s.dir, "idem.db"))
		return err == nil && client.Close() == nil
	}, time.Minute, 5*time.Millisecond)
}

func TestAnotherUserBesideAService(t *testing.T) {
	needs.Root(t)
	needs.Programs(t, "setpriv")
	t.Parallel()
	s := newShop(t)
	s.shell(t, `cp "$(command -v idemctl)" . && idemctl run --key first -- true && chgrp 61010 idem.db && chmod 660 idem.db && chmod 755 . idemctl`)
	service, _ := s.beginJournal(t, func(path string, _ ...idem.Option) (*idem.Guard, error) {
		return idem.Open(path, admin.Socket(admin.Config{}))
	}, "go")
	defer func() { require.NoError(t, service.Close()) }()
	const other = "setpriv --reuid 61002 --regid 61010 --clear-groups"
	s.shell(t, other+` test -S "$PWD/idem.db.sock"`) // the other user can reach the directory
	for command, want := range map[string]int{
		"get go/29": 0, "metrics": 0, "tail": app.ExitLocked, "purge go/1 --yes": app.ExitLocked, "run --key k -- true": app.ExitLocked,
	} {
		c := s.startProgram("sh", "-c", "exec "+other+" ./idemctl --lock-timeout 50ms "+command)
		code, _ := c.end(t)
		require.Equal(t, want, code, "%s: %s", command, c.err)
		if want != 0 {
			require.Contains(t, c.err.String(), "this user may not open")
		}
	}
}

func TestSecondProxyOnAFile(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.start(idleProxy...)
	s.awaitService(t)
	code, _, said := s.run(append([]string{"--lock-timeout", "0"}, idleProxy...)...)
	require.Equal(t, app.ExitLocked, code)
	require.Contains(t, said, "only one proxy or service at a time")
	require.NotContains(t, said, "Socket")
}

func TestDoctorOnTheHostOfAContainer(t *testing.T) {
	needs.Root(t)
	needs.Mounts(t)
	t.Parallel()
	s, inside := newShop(t), needs.SocketDir(t)
	const container = `mount --bind . "$0" && exec idemctl --db "$0/idem.db" "$@"`
	s.startProgram("unshare", append([]string{"--mount", "sh", "-c", container, inside}, idleProxy...)...)
	s.awaitService(t)
	require.NoError(t, os.Chmod(s.dir, 0o777))
	for _, store := range []string{"--db=idem.db", "--addr=unix://" + s.dir + "/idem.db.sock"} {
		_, out, said := s.run("doctor", store, "-o", "json")
		require.Contains(t, out, `"`+inside+`/idem.db"`, said)
		require.Regexp(t, `"chmod go-w [^"]*`+filepath.Base(s.dir), out)
	}
}
