//go:build unix

package opening_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

// behaviour is shown by exactly the ways that have all the traits it needs. The others are the intended exceptions.
type behaviour struct {
	name  string
	needs []trait
	shown func(*subject) bool
}

var behaviours = []behaviour{
	{"replays, rejects a mismatch, and reports both", nil, func(s *subject) bool {
		var events atomic.Int64
		g := s.guard(idem.WithObserver(func(idem.Event) { events.Add(1) }))
		s.run(g, "a")
		replayed := s.run(g, "a").Replayed
		_, err := idem.Do(s.Context(), g, key("a"), "other input", succeed)
		c := g.Counters()
		return replayed && errors.Is(err, idem.ErrMismatch) && events.Load() == 3 && c.Executed == 1 && c.Replayed == 1
	}},
	{"resolves an interrupted key", nil, func(s *subject) bool {
		g := s.guard()
		_, err := idem.Do(s.Context(), g, key("a"), nil, func(context.Context, *idem.Attempt) (int, error) { return 0, context.DeadlineExceeded })
		require.ErrorIs(s, err, idem.ErrInterrupted)
		_, err = g.Settle(s.Context(), key("a"), idem.Done(7), "checked")
		return err == nil && s.run(g, "a").Value == 7
	}},
	{"enforces MaxRecords", nil, func(s *subject) bool {
		s.config.MaxRecords = 1
		g := s.guard()
		s.run(g, "a")
		_, err := idem.Do(s.Context(), g, key("b"), nil, succeed)
		return errors.Is(err, idem.ErrFull) && s.run(g, "a").Replayed
	}},
	{"runs nothing after Close", nil, func(s *subject) bool {
		g := s.guard()
		require.NoError(s, g.Close())
		_, err := idem.Do(s.Context(), g, key("a"), nil, succeed)
		return errors.Is(err, idem.ErrClosed)
	}},
	{"lists records in the admin API and the web UI", nil, func(s *subject) bool {
		g := s.guard()
		s.run(g, "a")
		page := ui.New(g, ui.Config{})
		defer func() { require.NoError(s, page.Close()) }()
		return strings.Contains(s.api(g, "/v1/records"), "job/a") && s.get(page, "/") != ""
	}},
	{"calls Sweep functions", []trait{started}, func(s *subject) bool {
		g, swept := s.guard(), false
		g.Sweep("test", func(context.Context) error { swept = true; return nil })
		s.close()
		return swept
	}},
	{"removes expired records and counts them", []trait{started}, func(s *subject) bool {
		g := s.guard(s.janitor()...)
		_, err := g.Store().Create(s.Context(), idem.Record{
			Key: key("a"), State: idem.Completed, Attempt: 1, ExpiresAt: idem.StoreNow(g.Store()).Add(time.Microsecond),
		})
		require.NoError(s, err)
		s.awaitRound()
		return g.Counters().Expired == 1
	}},
	{"warns about the file's mode", []trait{started, file}, func(s *subject) bool {
		s.makePublic()
		s.guard(s.logger())
		return s.warned("mode 0644") == 1
	}},
	{"warns once about a step of the clock", []trait{started, file}, func(s *subject) bool {
		var step atomic.Int64
		s.config = hook.With(s.config, engine.Hooks{Wall: func() time.Time { return time.Now().Add(time.Duration(step.Load())) }})
		s.run(s.guard(append(s.janitor(), s.logger())...), "a")
		step.Store(int64(-time.Hour))
		s.awaitRound()
		s.awaitRound()
		return s.warned("ahead of the clock") == 1
	}},
	{"enforces RequirePrivate", []trait{file}, func(s *subject) bool {
		s.makePublic()
		s.config.RequirePrivate = true
		return errors.Is(s.tryOpen(), idem.ErrInsecure)
	}},
	{"rejects a foreign file", []trait{file}, func(s *subject) bool {
		require.NoError(s, os.WriteFile(s.path, []byte("notes"), 0o600))
		return errors.Is(s.tryOpen(), idem.ErrNotIdem)
	}},
	{"saves results and counts by Close", []trait{file}, func(s *subject) bool {
		g := s.guard()
		s.run(g, "a")
		s.run(g, "a")
		s.close()
		rec, err := s.guard().Store().Get(s.Context(), key("a"))
		return err == nil && rec.Replays == 1
	}},
	{"describes the file in the admin API and the metrics", []trait{file}, func(s *subject) bool {
		g := s.guard()
		s.run(g, "a")
		return strings.Contains(s.api(g, "/v1/info"), "idem.db") && strings.Contains(s.api(g, "/v1/metrics"), "\nidem_records 1\n")
	}},
	{"serves the history", []trait{file}, func(s *subject) bool {
		g := s.guard()
		s.run(g, "a")
		s.run(g, "a")
		return strings.Contains(s.api(g, "/v1/history"), `"replayed":1`)
	}},
	{"checks the file in the admin API", []trait{held}, func(s *subject) bool { return s.api(s.guard(), "/v1/check") != "" }},
	{"has transactions", []trait{held}, func(s *subject) bool {
		_, err := idem.DoTx(s.Context(), s.guard(), key("a"), nil, func(context.Context, *idem.Tx) (int, error) { return 1, nil })
		return !errors.Is(err, idem.ErrNoTransactions)
	}},
	{"locks out a second opening", []trait{held}, func(s *subject) bool {
		s.config.LockTimeout = -1
		s.guard()
		return errors.Is(s.tryOpen(), idem.ErrLocked)
	}},
	{"serves admin.Socket, which any file accepts", []trait{started, held}, func(s *subject) bool {
		if !s.has(started) {
			require.ErrorIs(s, s.tryOpen(admin.Socket(admin.Config{})), idem.ErrInvalidInput)
			return false
		}
		if !s.has(file) {
			require.ErrorContains(s, s.tryOpen(admin.Socket(admin.Config{})), "requires a file store")
			return false
		}
		s.run(s.guard(admin.Socket(admin.Config{})), "a")
		_, err := os.Lstat(s.path + admin.SocketSuffix)
		return err == nil
	}},
}

func TestBehaviours(t *testing.T) {
	t.Parallel()
	for _, b := range behaviours {
		for _, w := range ways {
			t.Run(b.name+"/"+w.name, func(t *testing.T) {
				t.Parallel()
				s := &subject{T: t, way: w, path: filepath.Join(needs.SocketDir(t), "idem.db"), rounds: make(chan struct{})}
				s.config.SegmentBytes = 64 << 10
				require.Equal(t, w.has(b.needs...), b.shown(s), "it needs %q", b.needs)
			})
		}
	}
}

func (w way) has(traits ...trait) bool {
	return !slices.ContainsFunc(traits, func(t trait) bool { return !slices.Contains(w.traits, t) })
}

func succeed(context.Context, *idem.Attempt) (int, error) { return 1, nil }

// subject is one store, opened in one way.
type subject struct {
	*testing.T
	way
	path   string
	config idem.BoltConfig
	close  func() // closes the latest guard
	rounds chan struct{}

	mu  sync.Mutex
	log strings.Builder
}

func (s *subject) guard(opts ...idem.Option) *idem.Guard {
	g, closeAll, err := s.open(s.path, s.config, opts...)
	require.NoError(s, err)
	s.close = sync.OnceFunc(func() { require.NoError(s, closeAll()) })
	s.Cleanup(s.close)
	return g
}

func (s *subject) tryOpen(opts ...idem.Option) error {
	_, closeAll, err := s.open(s.path, s.config, opts...)
	if err == nil {
		require.NoError(s, closeAll())
	}
	return err
}

func (s *subject) run(g *idem.Guard, id string) idem.Result[int] {
	res, err := idem.Do(s.Context(), g, key(id), nil, succeed)
	require.NoError(s, err)
	return res
}

func (s *subject) makePublic() {
	store, err := bolt(s.path, s.config)
	require.NoError(s, err)
	require.NoError(s, errors.Join(store.Close(), os.Chmod(s.path, 0o644)))
}

// janitor returns the options for awaitRound. New, which runs no janitor, gets none.
func (s *subject) janitor() []idem.Option {
	if !s.has(started) {
		return nil
	}
	return []idem.Option{idem.WithJanitor(idem.JanitorConfig{Interval: 5 * time.Millisecond, OnRound: func(int, error) {
		select {
		case s.rounds <- struct{}{}:
		default:
		}
	}})}
}

// awaitRound returns after a round that began after the call, if there is a janitor.
func (s *subject) awaitRound() {
	if s.has(started) {
		<-s.rounds
		<-s.rounds
	}
}

func (s *subject) logger() idem.Option { return idem.WithLogger(slog.NewTextHandler(s, nil)) }

func (s *subject) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(line)
}

func (s *subject) warned(text string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Count(s.log.String(), text)
}

func (s *subject) api(g *idem.Guard, path string) string {
	h := admin.New(g, admin.Config{})
	defer func() { require.NoError(s, h.Close()) }()
	return s.get(h, path)
}

// get returns the body of a response, or "" if the store does not support the request.
func (s *subject) get(h http.Handler, path string) string {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequestWithContext(s.Context(), http.MethodGet, "http://localhost"+path, nil))
	if w.Code == http.StatusNotImplemented {
		return ""
	}
	require.Equal(s, http.StatusOK, w.Code, w.Body.String())
	return w.Body.String()
}
