package main

import (
	"bufio"
	"cmp"
	"io"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

const password = "hunter2"

// serve runs cmd until the test ends. It returns the rest of the first line of output that contains ready.
func serve(t *testing.T, cmd *exec.Cmd, ready string) string {
	t.Helper()
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(t, cmd.Start())
	var log strings.Builder
	var reading sync.WaitGroup
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		reading.Wait()
		_ = cmd.Wait()
		require.NotContains(t, log.String(), password)
	})
	logged := io.TeeReader(out, &log)
	for lines := bufio.NewScanner(logged); lines.Scan(); {
		if _, rest, ok := strings.Cut(lines.Text(), ready); ok {
			reading.Go(func() { _, _ = io.Copy(io.Discard, logged) })
			return rest
		}
	}
	t.Fatalf("%s did not start: %s", cmd.Path, &log)
	return ""
}

// socketDir is short enough for a socket's path.
func socketDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "idem")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// startPostgres returns a URL that lacks only the name of a store.
func startPostgres(t *testing.T) string {
	t.Helper()
	dir := socketDir(t)
	postgresWith(t, dir, "--port=5432", "--listen_addresses=")
	return "postgres://idem:" + password + "@/postgres?host=" + dir + "&port=5432&schema="
}

// postgresWith runs a server that owns dir and the files in it.
func postgresWith(t *testing.T, dir string, settings ...string) {
	t.Helper()
	installed, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	require.NoError(t, err)
	bin := cmp.Or(os.Getenv("IDEM_SERVERS"), slices.Max(append(installed, "/usr/bin")))
	needs.File(t, bin+"/initdb", "postgresql")
	require.NoError(t, os.WriteFile(dir+"/password", []byte(password), 0o600))
	var as syscall.SysProcAttr
	if os.Geteuid() == 0 { // PostgreSQL rejects root
		account, err := user.Lookup("nobody")
		require.NoError(t, err)
		uid, err := strconv.Atoi(account.Uid)
		require.NoError(t, err)
		files, err := filepath.Glob(dir + "/*")
		require.NoError(t, err)
		for _, file := range append(files, dir) {
			require.NoError(t, os.Chown(file, uid, uid))
		}
		as.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(uid)}
	}
	program := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(bin, name), args...)
		cmd.Dir, cmd.SysProcAttr = dir, &as
		return cmd
	}
	out, err := program("initdb", "-D", "data", "-A", "password", "-U", "idem", "--pwfile", "password", "--no-sync", "-E", "UTF8", "--locale", "C").CombinedOutput()
	require.NoError(t, err, "%s", out)
	serve(t, program("postgres", append([]string{"-D", "data", "-k", dir}, settings...)...), "ready to accept connections")
}

func redisProgram(t *testing.T) string {
	t.Helper()
	program := "redis-server"
	if bin := os.Getenv("IDEM_SERVERS"); bin != "" {
		program = filepath.Join(bin, "valkey-server")
		if _, err := os.Stat(program); err != nil {
			program = filepath.Join(bin, "redis-server")
		}
	}
	needs.Programs(t, program)
	return program
}

// startRedis is like startPostgres. Redis cannot pick a free port, so the test forwards one to its socket.
func startRedis(t *testing.T) string {
	t.Helper()
	program, dir := redisProgram(t), socketDir(t)
	var forwarding sync.WaitGroup
	t.Cleanup(forwarding.Wait)
	serve(t, exec.Command(program, "--port", "0", "--unixsocket", dir+"/socket", "--dir", dir, "--requirepass", password,
		"--appendonly", "yes", "--appendfsync", "always"), "to accept connections")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	forwarding.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("unix", dir+"/socket")
			if err != nil {
				_ = client.Close()
				continue
			}
			forwarding.Go(func() { _, _ = io.Copy(server, client); _ = server.Close() })
			forwarding.Go(func() { _, _ = io.Copy(client, server); _ = client.Close() })
		}
	})
	return "redis://:" + password + "@" + l.Addr().String() + "?prefix="
}
