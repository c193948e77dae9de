package store_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/engine/view/live"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

const replayedKeys = 300

// replayedStore is a store with runs and a large value, whose keys are all replayed equally often.
type replayedStore struct {
	*testing.T
	path    string
	replays uint64 // of each key
	commits int    // by those who have replayed
}

func replayedKey(n int) idem.Key { return idem.Key{Scope: "job", ID: strconv.Itoa(n)} }

func newReplayedStore(t *testing.T) *replayedStore {
	r := &replayedStore{T: t, path: filepath.Join(hook.MemoryDir(t), "idem.db")}
	g, err := idem.Open(r.path, idem.WithBolt(hook.WithJournal(idem.BoltConfig{})))
	require.NoError(t, err)
	r.callAll(g, false)
	return r
}

func (r *replayedStore) callAll(g *idem.Guard, replayed bool) {
	for n := range replayedKeys {
		result, err := idem.Do(r.Context(), g, replayedKey(n), nil, func(context.Context, *idem.Attempt) (string, error) {
			return strings.Repeat("x", 100_000/(n+1)), nil
		})
		require.NoError(r, err)
		require.Equal(r, replayed, result.Replayed)
	}
	require.NoError(r, g.Close())
}

func (r *replayedStore) replay() {
	counting := engine.Hooks{Commit: func(next func() error) error { r.commits++; return next() }}
	g, err := idem.OpenShared(r.path, idem.WithRetention(idem.API.Retention), idem.WithBolt(hook.With(idem.BoltConfig{}, counting)))
	require.NoError(r, err)
	r.callAll(g, true)
	r.replays++
}

type countingStore interface {
	idem.Store
	History(ctx context.Context) ([]idem.HourCounts, error)
}

// requireCounts checks lookups, a scan and the history.
func (r *replayedStore) requireCounts(s countingStore) {
	for n := range replayedKeys {
		rec, err := s.Get(r.Context(), replayedKey(n))
		require.NoError(r, err)
		require.Equal(r, r.replays, rec.Replays, rec.Key)
	}
	var scanned, inHistory uint64
	for rec, err := range s.Scan(r.Context(), idem.Query{OmitValues: true}) {
		require.NoError(r, err)
		scanned += rec.Replays
	}
	hours, err := s.History(r.Context())
	require.NoError(r, err)
	for _, hour := range hours {
		inHistory += hour.Events[idem.EventReplayed]
	}
	require.Equal(r, r.replays*replayedKeys, scanned)
	require.Equal(r, r.replays*replayedKeys, inHistory)
}

func (r *replayedStore) open(c idem.BoltConfig) *idem.BoltStore { return openFault(r.T, r.path, c) }

func (r *replayedStore) openTransient(c idem.BoltConfig) *idem.TransientStore {
	s, err := idem.OpenTransient(r.Context(), r.path, c)
	require.NoError(r, err)
	r.Cleanup(func() { require.NoError(r, s.Close()) })
	return s
}

// openHeld reads the file as idemctl does while a service holds it.
func (r *replayedStore) openHeld() *idem.BoltStore {
	r.open(idem.BoltConfig{})
	c := idem.BoltConfig{ReadOnly: true, LockTimeout: -1}
	idem.Internal.Opening(&c).Session = new(live.Session)
	s, err := idem.OpenBoltStore(r.Context(), r.path, c)
	require.NoError(r, err)
	r.Cleanup(func() { require.NoError(r, s.Close()) })
	return s
}

func (r *replayedStore) openSnapshot(of *idem.BoltStore) *idem.BoltStore {
	snapshot, err := idem.Internal.Engine(of).Snapshot(r.Context())
	require.NoError(r, err)
	data, err := io.ReadAll(snapshot)
	require.NoError(r, err)
	require.NoError(r, snapshot.Close())
	require.NoError(r, os.WriteFile(r.path+".copy", data, 0o600))
	return openFault(r.T, r.path+".copy", idem.BoltConfig{})
}

func (r *replayedStore) written(s countingStore) countingStore {
	_, err := s.Create(r.Context(), completed("another", ""))
	require.NoError(r, err)
	return s
}

func TestEveryReaderSeesAppendedCounts(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	service, reader, sharer := idem.BoltConfig{}, idem.BoltConfig{ReadOnly: true}, idem.BoltConfig{KeepOpen: true}
	for name, open := range map[string]func(*replayedStore) countingStore{
		"service":                  func(r *replayedStore) countingStore { return r.open(service) },
		"reader":                   func(r *replayedStore) countingStore { return r.open(reader) },
		"opening for each call":    func(r *replayedStore) countingStore { return r.openTransient(service) },
		"held file":                func(r *replayedStore) countingStore { return r.openHeld() },
		"snapshot":                 func(r *replayedStore) countingStore { return r.openSnapshot(r.open(reader)) },
		"snapshot of a held file":  func(r *replayedStore) countingStore { return r.openSnapshot(r.openHeld()) },
		"service that has written": func(r *replayedStore) countingStore { return r.written(r.open(hook.WithJournal(service))) },
		"sharer that has written":  func(r *replayedStore) countingStore { return r.written(r.openTransient(sharer)) },
		"restored file": func(r *replayedStore) countingStore {
			_, err := backup.Restore{From: r.path, To: r.path + ".copy"}.Run(r.Context())
			require.NoError(r, err)
			return r.written(openFault(r.T, r.path+".copy", service))
		},
		"shared journal": func(r *replayedStore) countingStore {
			s := r.written(r.openTransient(hook.WithJournal(sharer)))
			r.replay()
			return s
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplayedStore(t)
			r.replay()
			r.replay()
			require.Zero(t, r.commits)
			r.requireCounts(open(r))
		})
	}
}

func TestSharerFollowsCountsUntilTheyAreFolded(t *testing.T) {
	t.Parallel()
	r := newReplayedStore(t)
	s := r.openTransient(idem.BoltConfig{KeepOpen: true})
	for round := range 18 {
		r.replay()
		require.Equal(t, round/16, r.commits)
		r.requireCounts(s) // from the third time on, the cache has had every record
	}
}

func TestNewRecordDoesNotInheritAppendedCounts(t *testing.T) {
	t.Parallel()
	for _, c := range []idem.BoltConfig{{}, {KeepOpen: true}, hook.WithJournal(idem.BoltConfig{KeepOpen: true})} {
		r := newReplayedStore(t)
		s := r.openTransient(c)
		r.replay()
		rec, err := s.Get(t.Context(), replayedKey(9))
		require.NoError(t, err)
		require.EqualValues(t, 1, rec.Replays)
		require.NoError(t, s.Delete(t.Context(), rec.Key, rec.Version))
		_, err = s.Create(t.Context(), rec)
		require.NoError(t, err)
		require.NoError(t, s.Close())
		rec, err = s.Get(t.Context(), rec.Key)
		require.NoError(t, err)
		require.Zero(t, rec.Replays)
	}
}
