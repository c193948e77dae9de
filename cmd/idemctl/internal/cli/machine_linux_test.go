package cli_test

import (
	"encoding/json"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/internal/engine/clock"
)

// tick is the unit of a machine's time. Everything happens at the start of a tick, and the tests let every period end minutes into
// one. The real time that commands take therefore never changes a result.
const tick = 10 * time.Minute

// machine simulates the clocks of a computer with one store, for the library and for idemctl in this process.
type machine struct {
	t    *testing.T // of the current bubble, if any
	root string
	path string

	now, booted time.Time
	boots       int
	read        clock.Source // nil outside virtually and really

	commit     func(next func() error) error // see engine.Hooks
	maxRecords int64                         // of the guards that open returns
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	_, stop := app.WithSignals(t.Context()) // the runtime starts its signal goroutine once, and must do so outside a bubble
	stop()
	root, err := os.MkdirTemp("/dev/shm", "idem-test-") // these tests do not depend on the disk
	if err != nil {
		root = t.TempDir()
	}
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(root)) })
	start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	m := &machine{t: t, root: root, now: start, booted: start}
	m.path = filepath.Join(m.newDir(), "idem.db")
	return m
}

func (m *machine) newDir() string {
	dir, err := os.MkdirTemp(m.root, "")
	require.NoError(m.t, err)
	return dir
}

func (m *machine) startClocks() {
	began, wall, booted, boot := time.Now(), m.now, m.booted, strconv.Itoa(m.boots)
	m.read = func() clock.Reading {
		now := wall.Add(time.Since(began))
		return clock.Reading{Wall: now, Boot: boot, Uptime: now.Sub(booted)}
	}
}

// virtually runs fn in a bubble, in which it may sleep.
func (m *machine) virtually(fn func()) {
	outer := m.t
	synctest.Test(outer, func(t *testing.T) {
		m.t = t
		m.startClocks()
		fn()
	})
	m.t, m.read = outer, nil
}

// really runs fn in real time, which child processes and a listening socket need. That takes one tick.
func (m *machine) really(fn func()) {
	m.startClocks()
	fn()
	m.now, m.read = m.now.Add(tick), nil
}

func (m *machine) sleep(d time.Duration) {
	synctest.Sleep(d)
	m.now = m.now.Add(d)
}

func (m *machine) reboot() { m.boots, m.booted = m.boots+1, m.now }

// pullPlug continues with the files as they are now. Whatever has them open still works on the old ones.
func (m *machine) pullPlug() {
	synctest.Wait()
	dir := m.newDir()
	for _, suffix := range []string{"", ".journal"} {
		data, err := os.ReadFile(m.path + suffix)
		if suffix != "" && os.IsNotExist(err) {
			continue
		}
		require.NoError(m.t, err)
		require.NoError(m.t, os.WriteFile(filepath.Join(dir, "idem.db"+suffix), data, 0o600))
	}
	m.path = filepath.Join(dir, "idem.db")
}

func (m *machine) setClocks(c *idem.BoltConfig) {
	idem.Internal.Opening(c).Hooks.Machine, idem.Internal.Opening(c).Hooks.Commit = m.read, m.commit
}

// open calls idem.Open or idem.OpenShared. A second Close of the guard does no harm.
func (m *machine) open(how func(string, ...idem.Option) (*idem.Guard, error), grace time.Duration, opts ...idem.Option) *idem.Guard {
	c := idem.BoltConfig{Grace: grace, SegmentBytes: 64 << 10, MaxRecords: m.maxRecords}
	m.setClocks(&c)
	g, err := how(m.path, append(opts, idem.WithBolt(c), idem.WithLogger(slog.DiscardHandler))...)
	require.NoError(m.t, err)
	m.t.Cleanup(func() { _ = g.Close() }) // after a failure
	return g
}

// printed is the result of a command.
type printed struct {
	code     int
	out, err string
}

// idemctl runs a command on the file, or through the admin API of api unless that is nil. The API listens only for that time, because
// a listener stops the time of a bubble.
func (m *machine) idemctl(api *idem.Guard, stdin string, args ...string) printed {
	store := []string{"--db", m.path}
	if api != nil {
		handler := admin.New(api, admin.Config{})
		server := httptest.NewServer(handler)
		defer func() { server.Close(); require.NoError(m.t, handler.Close()) }()
		store = []string{"--addr", server.URL}
	}
	var out, errOut strings.Builder
	a := &app.App{In: strings.NewReader(stdin), Out: &out, Err: &errOut, Getenv: func(string) string { return "" }, AdjustBolt: m.setClocks}
	code := cli.RunApp(m.t.Context(), a, append(store, args...))
	return printed{code, out.String(), errOut.String()}
}

// shown is a record in the JSON of get, ls and the admin API.
type shown struct {
	Key        string      `json:"key"`
	State      string      `json:"state"`
	NextCall   idem.Action `json:"next_call"`
	GraceUntil time.Time   `json:"grace_until"`
}

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(text), &v), text)
	return v
}

// listed returns the records that ls shows, by key.
func (m *machine) listed(api *idem.Guard, flags ...string) map[string]shown {
	p := m.idemctl(api, "", append([]string{"ls", "-o", "jsonl"}, flags...)...)
	require.Zero(m.t, p.code, p.err)
	all := make(map[string]shown)
	for line := range strings.Lines(p.out) {
		s := decode[shown](m.t, line)
		all[s.Key] = s
	}
	return all
}
