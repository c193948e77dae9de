package each

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
)

// memoryTurns is a ledgerStore that counts its groups of writes.
type memoryTurns struct {
	*idem.MemoryStore
	turns int
	err   error
}

// fileMethods completes an app.Store with methods that a ledger does not call.
type fileMethods struct{ app.Store }

func (m *memoryTurns) Turns(_ context.Context, work func(app.Store) (bool, error)) error {
	s := struct {
		*idem.MemoryStore
		fileMethods
	}{MemoryStore: m.MemoryStore}
	err := m.err
	for more := true; more && err == nil; m.turns++ {
		more, err = work(s)
	}
	return err
}

func (m *memoryTurns) complete(t *testing.T, id string, retention time.Duration) idem.Record {
	rec, err := m.Create(t.Context(), idem.Record{
		Key: idem.Key{Scope: "s", ID: id}, State: idem.Completed, Kind: runlog.Kind, UpdatedAt: m.Now(), ExpiresAt: m.Now().Add(retention),
	})
	require.NoError(t, err)
	return rec
}

func TestLedgerKeepsTheItemsOfAnOpenPipe(t *testing.T) {
	for _, retention := range []time.Duration{6 * time.Second, time.Hour, 30 * 24 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			store := &memoryTurns{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{})}
			l := newLedger(t.Context(), store, ledgerSettings{Flags: job.Flags{Scope: "s", Retention: retention}, renewal: renewAlways})
			defer l.finish(true)
			for range 2 * indexAfter {
				l.keep(item{id: "early"})
			}
			require.NotNil(t, l.trusted())
			late := store.complete(t, "late", retention)
			for range 20 {
				time.Sleep(retention * 9 / 10)
				_, err := store.Get(t.Context(), late.Key)
				require.NoError(t, err, retention)
				l.keep(item{id: "late"})
			}
		})
	}
}

func TestLedgerExtendsRecordsTogether(t *testing.T) {
	for _, failure := range []error{nil, idem.ErrFull} {
		synctest.Test(t, func(t *testing.T) {
			store := &memoryTurns{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{}), err: failure}
			l := newLedger(t.Context(), store, ledgerSettings{Flags: job.Flags{Scope: "s", Retention: 9 * time.Hour, RetentionSet: true}})
			for id := range 2 * app.WritesAtOnce {
				require.True(t, l.extendSoon(store.complete(t, fmt.Sprint(id), time.Hour)))
			}
			require.False(t, l.extendSoon(store.complete(t, "expiring", time.Minute)))
			require.Equal(t, failure, l.finish(false).notExtended)
			if failure != nil {
				return
			}
			time.Sleep(8 * time.Hour)
			left := 0
			require.NoError(t, l.scanHolders(t.Context(), func(*idem.Record) error { left++; return nil }))
			require.Equal(t, []int{2 * app.WritesAtOnce, 2}, []int{left, store.turns})
		})
	}
}

func TestLedgerExtendsFewLargeRecordsAtATime(t *testing.T) {
	for name, value := range map[string][]byte{"chunks": []byte(`{"stored":{}}`), "inline": make([]byte, 512<<10)} {
		synctest.Test(t, func(t *testing.T) {
			store := &memoryTurns{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{})}
			l := newLedger(t.Context(), store, ledgerSettings{Flags: job.Flags{Scope: "s", Retention: 9 * time.Hour, RetentionSet: true}})
			for id := range 95 {
				rec := store.complete(t, fmt.Sprint(id), time.Hour)
				if id%2 == 0 {
					rec.Value = value
				}
				rec, err := store.Swap(t.Context(), rec.Version, rec)
				require.NoError(t, err)
				require.True(t, l.extendSoon(rec))
			}
			require.NoError(t, l.finish(false).notExtended)
			require.Equal(t, 6, store.turns, "24 MiB of %s, 4 MiB at a time", name)

			time.Sleep(8 * time.Hour)
			for id := range 95 {
				_, err := store.Get(t.Context(), idem.Key{Scope: "s", ID: fmt.Sprint(id)})
				require.NoError(t, err, name)
			}
		})
	}
}
