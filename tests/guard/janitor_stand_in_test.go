package guard_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/tests/internal/hook"
)

// lastRoundStore removes three records in every Expire, and then returns err.
type lastRoundStore struct {
	*idem.MemoryStore
	err error
}

func (s lastRoundStore) Expire(context.Context, int) (int, error) { return 3, s.err }

func TestCloseReportsItsRoundOfExpiry(t *testing.T) {
	t.Parallel()
	expired := idem.Event{Kind: idem.EventExpired, Count: 3}
	for name, c := range map[string]struct {
		err  error
		want []idem.Event
	}{
		"success":   {nil, []idem.Event{expired}},
		"failure":   {errDisk, []idem.Event{expired, {Kind: idem.EventStoreError, Err: errDisk}}},
		"locked":    {fmt.Errorf("expire: %w", idem.ErrLocked), []idem.Event{expired}},
		"read-only": {fmt.Errorf("expire: %w", idem.ErrReadOnly), []idem.Event{expired}},
		"closed":    {fmt.Errorf("expire: %w", idem.ErrClosed), []idem.Event{expired}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := &eventLog{}
				g, err := idem.Start(lastRoundStore{idem.NewMemoryStore(idem.MemoryConfig{}), c.err}, idem.WithObserver(log.observe))
				require.NoError(t, err)
				require.NoError(t, g.Close())
				var got []idem.Event
				for _, e := range log.take() {
					got = append(got, idem.Event{Kind: e.Kind, Count: e.Count, Err: e.Err})
				}
				require.Equal(t, c.want, got)
			})
		})
	}
}

func TestReaderReplaysFromAFileThatWasLeftOpen(t *testing.T) {
	t.Parallel()
	path := filepath.Join(hook.MemoryDir(t), "idem.db")
	config := idem.BoltConfig{Grace: time.Minute}
	var exited atomic.Bool
	hook.Of(&config).Commit = func(next func() error) error {
		if exited.Load() {
			return errors.New("exited")
		}
		return next()
	}
	service, err := idem.Open(path, idem.WithBolt(config))
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), service, order, pay, returns(1, nil))
	require.NoError(t, err)
	exited.Store(true)
	_ = service.Close() // only releases the file

	reader, err := idem.Open(path, idem.WithBolt(idem.BoltConfig{ReadOnly: true}))
	require.NoError(t, err)
	defer func() { require.NoError(t, reader.Close()) }()
	res, err := idem.Do(t.Context(), reader, order, pay, mustNotRun[int](t))
	require.NoError(t, err)
	require.Equal(t, 1, res.Value)
}

func TestFullSharedFileRemovesExpiredRecords(t *testing.T) {
	t.Parallel()
	for name, keepOpen := range map[string]bool{"opened for each call": false, "kept open": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path := filepath.Join(hook.MemoryDir(t), "idem.db")
				store, err := idem.OpenTransient(t.Context(), path, idem.BoltConfig{MaxRecords: 1, KeepOpen: keepOpen})
				require.NoError(t, err)
				defer func() { require.NoError(t, store.Close()) }()
				g := guardOn(t, store, idem.WithRetention(time.Hour)) // it has no janitor
				_, err = idem.Do(t.Context(), g, listedKey, nil, returns(1, nil))
				require.NoError(t, err)

				time.Sleep(2 * time.Hour)
				_, err = idem.Do(t.Context(), g, order, nil, returns(2, nil))
				require.NoError(t, err, "an expired record takes space, but does not count")
				held := func() (keys []idem.Key) {
					for rec, err := range store.Scan(t.Context(), idem.Query{Expired: true}) {
						require.NoError(t, err)
						keys = append(keys, rec.Key)
					}
					return keys
				}
				require.Equal(t, []idem.Key{order, listedKey}, held())

				_, err = idem.Do(t.Context(), g, txKey("rejected"), nil, mustNotRun[int](t))
				require.ErrorIs(t, err, idem.ErrFull)
				require.Equal(t, []idem.Key{order}, held())
			})
		})
	}
}
