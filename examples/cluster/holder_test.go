package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// together runs subtests concurrently, beyond the limit of t.Parallel. They mostly wait for timeouts.
type together struct {
	sync.WaitGroup
	t *testing.T
}

func (g *together) run(name string, test func(*testing.T)) { g.Go(func() { g.t.Run(name, test) }) }

// site is a directory in which a socket leads to a server.
type site struct{ engine, dir string }

// startSite starts a server without a replica, until the test ends.
func startSite(t *testing.T, engine string) site {
	t.Helper()
	needServer(t, engine)
	s := site{engine, needs.SocketDir(t)}
	if engine == "redis" {
		require.NoError(t, dbserver.InitRedis(s.dir, dbserver.RedisDurable))
		dbserver.Redis(s.dir).Run(t)
		return s
	}
	require.NoError(t, dbserver.InitPostgres(s.dir, ""))
	dbserver.Postgres(s.dir, "fsync=off", "shared_buffers=16MB", "max_connections=200").Run(t)
	s.open(t) // creates the schema
	return s
}

// distant returns a site that leads to the same server through a forwarder.
func (s site) distant(t *testing.T, roundTrip time.Duration) (site, *forwarder.Forwarder) {
	far, socket := site{s.engine, needs.SocketDir(t)}, engines[s.engine].socket
	return far, forwarder.Start(t, filepath.Join(far.dir, socket), filepath.Join(s.dir, socket), roundTrip)
}

// buildHolder compiles testdata/holder, and returns the program.
func buildHolder(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "holder")
	out, err := exec.Command("go", "build", "-o", program, "./testdata/holder").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

// holder is a process of testdata/holder.
type holder struct {
	*exec.Cmd
	finish io.Closer
	events chan string
}

// startHolder returns when the process has opened its store. Its key is the name of the test.
func startHolder(t *testing.T, program string, at site, lease, wait time.Duration) *holder {
	t.Helper()
	address := dbserver.RedisSocket(at.dir)
	if at.engine == "postgresql" {
		address = dbserver.PostgresAddress(at.dir) + " pool_max_conns=2"
	}
	h := &holder{events: make(chan string, 10)}
	h.Cmd = exec.Command(program, "-"+at.engine, address, "-key", t.Name(), "-lease", lease.String(), "-wait", wait.String())
	var log bytes.Buffer
	h.Stderr = &log
	var err error
	h.finish, err = h.StdinPipe()
	require.NoError(t, err)
	out, err := h.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, h.Start())
	go func() {
		defer close(h.events)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			h.events <- lines.Text()
		}
	}()
	t.Cleanup(func() {
		_ = h.Process.Kill() // it may have ended
		_ = h.Wait()
		if t.Failed() {
			t.Log(log.String())
		}
	})
	h.expect(t, "opened")
	return h
}

// next returns the next event and its time, or "" if there is none within the limit.
func (h *holder) next(t *testing.T, limit time.Duration) (event string, at time.Time) {
	t.Helper()
	select {
	case line := <-h.events:
		var nanos int64
		_, err := fmt.Sscan(line, &event, &nanos)
		require.NoError(t, err, "the process has ended")
		return event, time.Unix(0, nanos)
	case <-time.After(limit):
		return "", at
	}
}

func (h *holder) expect(t *testing.T, want string) time.Time {
	t.Helper()
	event, at := h.next(t, 2*time.Minute)
	require.Equal(t, want, event)
	return at
}
