package idemredis_test

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// server is a redis-server of a test, in a folder of its own. It listens on a socket, and on a port if the test gives
// it one.
type server struct {
	*dbserver.Server
	t testing.TB
}

// startServer starts a server with small buffers and the settings given as on its command line.
func startServer(t testing.TB, settings ...string) *server {
	t.Helper()
	s := newServer(t, settings...)
	s.start()
	return s
}

func newServer(t testing.TB, settings ...string) *server {
	t.Helper()
	dbserver.NeedRedis(t)
	dir := needs.SocketDir(t)
	require.NoError(t, dbserver.InitRedis(dir, dbserver.RedisDurable))
	return &server{dbserver.Redis(dir, settings...), t}
}

func (s *server) socket() string { return dbserver.RedisSocket(s.Dir) }

// start starts the server, or starts it again. It is killed before the clients that are already open are closed.
func (s *server) start() {
	s.t.Helper()
	require.NoError(s.t, s.Start())
	s.t.Cleanup(s.Kill)
}

// client returns one as a service has.
func (s *server) client() rueidis.Client {
	s.t.Helper()
	return s.clientWith(rueidis.ClientOption{})
}

// slowToConnect has a client try for so long to connect to a server that stands still. A call that waits for that is noticed, however
// slow the machine is.
var slowToConnect = rueidis.ClientOption{Dialer: net.Dialer{Timeout: 30 * time.Second}}

func (s *server) clientWith(o rueidis.ClientOption) rueidis.Client {
	s.t.Helper()
	o.InitAddress, o.DialCtxFn, o.ForceSingleClient = []string{s.socket()}, dialSocket, true
	c, err := rueidis.NewClient(smallClient(o))
	require.NoError(s.t, err)
	s.t.Cleanup(c.Close)
	return c
}

func dialSocket(ctx context.Context, path string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
	return dialer.DialContext(ctx, "unix", path)
}

// smallClient adds small buffers.
func smallClient(o rueidis.ClientOption) rueidis.ClientOption {
	o.ReadBufferEachConn, o.WriteBufferEachConn, o.RingScaleEachConn = 1<<14, 1<<14, 8
	o.PipelineMultiplex, o.DisableCache = -1, true
	return o
}

// command runs one with redis-cli, which no client of the test can stand in the way of.
func (s *server) command(args ...string) (string, error) {
	output, err := dbserver.RedisProgram("cli", append([]string{"-s", s.socket()}, args...)...).CombinedOutput()
	return strings.TrimSpace(string(output)), err
}

// must runs a command that has to succeed.
func (s *server) must(args ...string) string {
	s.t.Helper()
	output, err := s.command(append([]string{"-e"}, args...)...)
	require.NoError(s.t, err, "%v: %s", args, output)
	return output
}
