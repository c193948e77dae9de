package rabbitmq

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// serverScript runs RabbitMQ as the current user. The wrapper in /usr/sbin switches to the system's account and directories.
const serverScript = "/usr/lib/rabbitmq/bin/rabbitmq-server"

// patience limits each wait. Only a failing test reaches it.
const patience = 5 * time.Minute

// server is a RabbitMQ node with default settings, private directories and loopback listeners.
type server struct {
	dir, port string
	env       []string
}

func newServer(t *testing.T) server {
	t.Helper()
	if os.Getenv("IDEM_BROKERS") == "" {
		t.Skip("this test starts Debian's rabbitmq-server: run .ci/full brokers, or set IDEM_BROKERS=1")
	}
	require.FileExists(t, serverScript, "run apt-get install rabbitmq-server")
	dir, port, epmdPort := t.TempDir(), needs.Port(t), needs.Port(t)
	s := server{dir: dir, port: port, env: []string{
		"PATH=" + os.Getenv("PATH"),
		"HOME=" + dir,
		"LANG=C.UTF-8",
		"ERL_EPMD_ADDRESS=127.0.0.1",
		"ERL_EPMD_PORT=" + epmdPort,
		"ERL_AFLAGS=-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
		"RABBITMQ_NODENAME=idem@localhost",
		"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
		"RABBITMQ_NODE_PORT=" + port,
		"RABBITMQ_DIST_PORT=" + needs.Port(t),
		"RABBITMQ_CONF_ENV_FILE=" + filepath.Join(dir, "rabbitmq-env.conf"),
		"RABBITMQ_CONFIG_FILE=" + filepath.Join(dir, "rabbitmq"),
		"RABBITMQ_CONFIG_FILES=" + filepath.Join(dir, "conf.d"),
		"RABBITMQ_ADVANCED_CONFIG_FILE=" + filepath.Join(dir, "advanced.config"),
		"RABBITMQ_ENABLED_PLUGINS_FILE=" + filepath.Join(dir, "enabled_plugins"),
		"RABBITMQ_MNESIA_BASE=" + filepath.Join(dir, "data"),
		"RABBITMQ_LOG_BASE=" + dir,
		"RABBITMQ_LOGS=-",
		"RABBITMQ_ALLOW_INPUT=1", // the script then execs the broker, so that a signal reaches it
	}}
	s.launch(t, epmdPort, "epmd") // Erlang would start it as a daemon, which outlives the test
	return s
}

func (s server) url() string { return "amqp://guest:guest@127.0.0.1:" + s.port + "/" }

// start starts the broker on the data that it has stored so far.
func (s server) start(t *testing.T) (kill func()) {
	t.Helper()
	return s.launch(t, s.port, serverScript, "-noinput")
}

// launch returns when the program listens on port. kill sends SIGKILL and waits; it also runs when the test ends.
func (s server) launch(t *testing.T, port, program string, args ...string) (kill func()) {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = s.dir, s.env
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	require.NoError(t, cmd.Start())
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		_ = cmd.Wait() // reports the signal
	}()
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // fails if the program has exited
		<-exited
	})
	t.Cleanup(kill)
	waitUntil(t, program+" listens", func() bool {
		select {
		case <-exited:
			t.Fatalf("%s exited during startup: %s", program, cmd.ProcessState)
		default:
		}
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		return err == nil && conn.Close() == nil
	})
	return kill
}

// waitUntil polls on the test's goroutine, so that the condition may fail the test.
func waitUntil(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for !condition() {
		require.True(t, time.Now().Before(deadline), "timed out waiting until %s", what)
		time.Sleep(5 * time.Millisecond)
	}
}
