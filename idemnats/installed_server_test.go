package idemnats_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// hangLimit only ends a test that hangs. It exceeds the longest default backoff plus AckWait.
const hangLimit = 5 * time.Minute

// installedServer is a process of nats-server, on loopback and otherwise with its defaults.
type installedServer struct {
	binary, dir, port string
	args              []string // additional flags
	kill              func()   // sends SIGKILL and waits
}

func newInstalledServer(t *testing.T) *installedServer {
	t.Helper()
	binary, err := exec.LookPath("nats-server")
	if err != nil {
		binary, err = exec.LookPath("/usr/sbin/nats-server") // on Debian, only root has this in PATH
	}
	require.NoError(t, err, "apt-get install nats-server")
	s := &installedServer{binary: binary, dir: t.TempDir(), port: "-1"}
	s.start(t)
	return s
}

var serverReady = regexp.MustCompile(`(?s)client connections on 127\.0\.0\.1:(\d+).*Server is ready`)

// start keeps the port and the data of the previous process.
func (s *installedServer) start(t *testing.T) {
	t.Helper()
	logFile := filepath.Join(t.TempDir(), "log")
	args := []string{"-js", "-sd", s.dir, "-a", "127.0.0.1", "-p", s.port, "-l", logFile}
	process := exec.Command(s.binary, append(args, s.args...)...)
	require.NoError(t, process.Start())
	s.kill = sync.OnceFunc(func() {
		_ = process.Process.Kill()
		_ = process.Wait() // reports the kill
	})
	t.Cleanup(s.kill)
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		logged, err := os.ReadFile(logFile)
		require.NoError(t, err)
		match := serverReady.FindSubmatch(logged)
		require.NotNil(t, match, "the server is not ready: %s", logged)
		s.port = string(match[1])
	}, hangLimit, 20*time.Millisecond)
}

func (s *installedServer) address() string { return "127.0.0.1:" + s.port }

// rejectConnections occupies the port of the killed server until n attempts to connect have failed.
func (s *installedServer) rejectConnections(t *testing.T, n int) {
	t.Helper()
	address, err := net.ResolveTCPAddr("tcp", s.address())
	require.NoError(t, err)
	listener, err := net.ListenTCP("tcp", address)
	require.NoError(t, err)
	defer func() { require.NoError(t, listener.Close()) }()
	for i := range n {
		require.NoError(t, listener.SetDeadline(time.Now().Add(time.Minute)))
		conn, err := listener.Accept()
		require.NoError(t, err, "the client stopped reconnecting after %d attempts", i)
		require.NoError(t, conn.Close())
	}
}

// observer returns a connection for the test's own count. The program under test does not use it.
func (s *installedServer) observer(t *testing.T) jetstream.JetStream {
	t.Helper()
	conn, err := nats.Connect(s.address(), nats.Timeout(hangLimit))
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	require.NoError(t, err)
	return js
}
