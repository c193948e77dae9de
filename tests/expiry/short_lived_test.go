// Package expiry_test covers expiry in short-lived programs and flash wear.
package expiry_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/tests/internal/hook"
)

const day = 24 * time.Hour

var noGrace = idem.BoltConfig{Grace: -1}

func newPath(t *testing.T) string { return filepath.Join(hook.MemoryDir(t), "idem.db") }

func key(i int) idem.Key {
	return idem.Key{Scope: "pay", ID: fmt.Sprintf("%.16x", sha256.Sum256(fmt.Append(nil, i)))}
}

func open(t *testing.T, path string, c idem.BoltConfig) *idem.BoltStore {
	t.Helper()
	s, err := idem.OpenBoltStore(t.Context(), path, c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

func put(t *testing.T, s idem.Store, first, count int, keep time.Duration) {
	t.Helper()
	for i := range count {
		_, err := s.Create(t.Context(), idem.Record{Key: key(first + i), State: idem.Completed, ExpiresAt: idem.StoreNow(s).Add(keep)})
		require.NoError(t, err)
	}
}

func pay(g *idem.Guard, i int) error {
	_, err := idem.Do(context.Background(), g, key(i), i, func(context.Context, *idem.Attempt) (string, error) { return fmt.Sprintf("%0100d", i), nil })
	return err
}

// held returns the number of records, expired ones included, and of entries in the expiry index, tombstones included.
func held(t *testing.T, path string) (records, indexed int) {
	t.Helper()
	s := open(t, path, idem.BoltConfig{ReadOnly: true})
	for _, err := range s.Scan(t.Context(), idem.Query{Expired: true}) {
		require.NoError(t, err)
		records++
	}
	report, err := s.Check(t.Context())
	require.NoError(t, err)
	require.Empty(t, report.Findings)
	require.NoError(t, s.Close())
	return records, report.IndexEntries
}

func TestDailyJobLevelsOff(t *testing.T) {
	for name, c := range map[string]idem.BoltConfig{"tree": noGrace, "runs": hook.WithJournal(noGrace)} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path := newPath(t)
				for d := range 4 {
					g, err := idem.Open(path, idem.WithBolt(c))
					require.NoError(t, err)
					put(t, g.Store(), d*300, 300, time.Hour)
					require.NoError(t, g.Close())
					time.Sleep(day)
				}
				records, _ := held(t, path)
				require.Equal(t, 300, records)
			})
		})
	}
}

func TestSharedFileLevelsOffWithoutAJanitor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := newPath(t)
		service := open(t, path, hook.WithJournal(noGrace))
		put(t, service, 1000, 200, 300*day) // a run that spans the keys below, and must not cause tombstones
		require.NoError(t, hook.WaitForMerge(service))
		put(t, service, 2000, 200, time.Hour)
		require.NoError(t, service.Close())
		for d := range 12 {
			time.Sleep(day)
			s, err := idem.OpenTransient(t.Context(), path, noGrace)
			require.NoError(t, err)
			put(t, s, d*16, 16, time.Hour)
		}
		records, indexed := held(t, path)
		require.Equal(t, 200+16, records)
		require.Equal(t, 16, indexed)
	})
}

func TestCloseCommitsNothingIfNothingIsDue(t *testing.T) {
	commits := func(guard func(idem.Store, ...idem.Option) (*idem.Guard, error)) int64 {
		var n atomic.Int64
		c := noGrace
		hook.Of(&c).Commit = func(next func() error) error { n.Add(1); return next() }
		s := open(t, newPath(t), c)
		g, err := guard(s)
		require.NoError(t, err)
		require.NoError(t, pay(g, 1))
		require.NoError(t, g.Close())
		require.NoError(t, s.Close())
		return n.Load()
	}
	require.Equal(t, commits(idem.New), commits(idem.Start))
}

// endless always has more expired records.
type endless struct {
	*idem.MemoryStore
	batchTime time.Duration
}

func (e endless) Expire(ctx context.Context, limit int) (int, error) {
	select {
	case <-time.After(e.batchTime):
		return limit, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func TestClosingRoundIsBounded(t *testing.T) {
	for batchTime, want := range map[time.Duration]time.Duration{10 * time.Millisecond: 2 * time.Second, time.Hour: time.Second / 2} {
		synctest.Test(t, func(t *testing.T) {
			g, err := idem.Start(endless{idem.NewMemoryStore(idem.MemoryConfig{}), batchTime})
			require.NoError(t, err)
			sweeps := 0
			g.Sweep("test", func(context.Context) error { sweeps++; return nil })
			time.Sleep(2 * time.Second)
			began := time.Now()
			require.NoError(t, g.Close())
			require.Equal(t, want, time.Since(began))
			require.Equal(t, 1, sweeps)
			require.Zero(t, g.Counters().StoreError)
		})
	}
}

type wrapper struct{ idem.Store }

func (w wrapper) Unwrap() []idem.Store { return []idem.Store{w.Store} }
func (w wrapper) Secret() []byte       { return make([]byte, 16) }

func TestWarningsOfAWrappedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := newPath(t)
		s := open(t, path, hook.WithJournal(noGrace))
		for range 2 { // first from the journal watch, then at startup
			var log bytes.Buffer
			g, err := idem.Start(wrapper{s}, idem.WithLogger(slog.NewTextHandler(&log, nil)))
			require.NoError(t, err)
			require.NoError(t, os.MkdirAll(filepath.Join(path+".journal", "obstacle"), 0o700))
			require.NoError(t, pay(g, 1))
			require.NoError(t, g.Close())
			require.Contains(t, log.String(), "without its journal")
		}
	})
}

func TestPurgeReachesRunsOfAFileThatWasServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := newPath(t)
		service := open(t, path, hook.WithJournal(idem.BoltConfig{}))
		put(t, service, 1000, 1, time.Minute)
		put(t, service, 0, 100, time.Hour)
		require.NoError(t, hook.WaitForMerge(service))
		rec, err := service.Get(t.Context(), key(0))
		require.NoError(t, err)
		_, err = service.Swap(t.Context(), rec.Version, rec) // this key is in two runs
		require.NoError(t, err)
		require.NoError(t, hook.WaitForMerge(service))
		time.Sleep(2 * time.Minute)
		require.NoError(t, service.Close())
		for _, want := range []int{1, 100} { // the first merge keeps what expired while the service was down
			time.Sleep(5 * day)
			s, err := idem.OpenTransient(t.Context(), path, idem.BoltConfig{})
			require.NoError(t, err)
			removed, err := s.Expire(t.Context(), 1024)
			require.NoError(t, err)
			require.Equal(t, want, removed)
		}
	})
}
