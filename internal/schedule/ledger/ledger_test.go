package ledger

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/stores/bulk"
)

// memoryTurns is a store that counts its groups of writes.
type memoryTurns struct {
	*idem.MemoryStore
	turns int
	err   error
}

func (m *memoryTurns) take(_ context.Context, step bulk.Step) error {
	err := m.err
	for more := true; more && err == nil; m.turns++ {
		more, err = step(m.MemoryStore, nil)
	}
	return err
}

// ledger returns a ledger that renews its items, or else extends them to the retention.
func (m *memoryTurns) ledger(t *testing.T, retention time.Duration, renewal Renewal) *Ledger {
	s := Settings{Scope: "s", Kind: kind.Run, Retention: retention, Renewal: renewal, Amend: idem.Internal.Amend}
	if renewal == RenewNever {
		s.Extend = func(rec *idem.Record) bool { return rec.Retain(rec.UpdatedAt.Add(retention)) }
	}
	return New(t.Context(), m, m.take, s)
}

func (m *memoryTurns) complete(t *testing.T, id string, retention time.Duration) idem.Record {
	rec, err := m.Create(t.Context(), idem.Record{
		Key: idem.Key{Scope: "s", ID: id}, State: idem.Completed, Kind: kind.Run, UpdatedAt: m.Now(), ExpiresAt: m.Now().Add(retention),
	})
	require.NoError(t, err)
	return rec
}

func TestLedgerKeepsTheItemsOfAnOpenPipe(t *testing.T) {
	for _, retention := range []time.Duration{6 * time.Second, time.Hour, 30 * 24 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			store := &memoryTurns{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{})}
			l := store.ledger(t, retention, RenewAlways)
			defer l.Finish(true)
			for range 2 * IndexAfter {
				l.Keep(Item{ID: "early"})
			}
			require.NotNil(t, l.trusted())
			late := store.complete(t, "late", retention)
			for range 20 {
				time.Sleep(retention * 9 / 10)
				_, err := store.Get(t.Context(), late.Key)
				require.NoError(t, err, retention)
				l.Keep(Item{ID: "late"})
			}
		})
	}
}

func TestLedgerExtendsRecordsTogether(t *testing.T) {
	for _, failure := range []error{nil, idem.ErrFull} {
		synctest.Test(t, func(t *testing.T) {
			store := &memoryTurns{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{}), err: failure}
			l := store.ledger(t, 9*time.Hour, RenewNever)
			for id := range 2 * bulk.WritesAtOnce {
				require.True(t, l.ExtendSoon(store.complete(t, fmt.Sprint(id), time.Hour)))
			}
			require.False(t, l.ExtendSoon(store.complete(t, "expiring", time.Minute)))
			require.Equal(t, failure, l.Finish(false).NotExtended)
			if failure != nil {
				return
			}
			time.Sleep(8 * time.Hour)
			left := 0
			require.NoError(t, l.ScanHolders(t.Context(), func(*idem.Record) error { left++; return nil }))
			require.Equal(t, []int{2 * bulk.WritesAtOnce, 2}, []int{left, store.turns})
		})
	}
}

func TestLedgerExtendsFewLargeRecordsAtATime(t *testing.T) {
	for name, value := range map[string][]byte{"chunks": []byte(`{"stored":{}}`), "inline": make([]byte, 512<<10)} {
		synctest.Test(t, func(t *testing.T) {
			store := &memoryTurns{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{})}
			l := store.ledger(t, 9*time.Hour, RenewNever)
			for id := range 95 {
				rec := store.complete(t, fmt.Sprint(id), time.Hour)
				if id%2 == 0 {
					rec.Value = value
				}
				rec, err := store.Swap(t.Context(), rec.Version, rec)
				require.NoError(t, err)
				require.True(t, l.ExtendSoon(rec))
			}
			require.NoError(t, l.Finish(false).NotExtended)
			require.Equal(t, 6, store.turns, "24 MiB of %s, 4 MiB at a time", name)

			time.Sleep(8 * time.Hour)
			for id := range 95 {
				_, err := store.Get(t.Context(), idem.Key{Scope: "s", ID: fmt.Sprint(id)})
				require.NoError(t, err, name)
			}
		})
	}
}
