package ledger

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
)

func TestDoneIndexHoldsOnlyCompletedItems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, now := idem.NewMemoryStore(idem.MemoryConfig{}), time.Now().UTC()
		later := now.Add(time.Hour)
		row, err := idem.NewFingerprint([]byte("secret"), idem.Parts{{Name: "column a"}})
		require.NoError(t, err)
		key := func(id string) idem.Key { return idem.Key{Scope: "s", ID: id} }
		all := []idem.Record{
			{Key: key("done"), State: idem.Completed, Kind: kind.Run, UpdatedAt: now, ExpiresAt: later, Fingerprint: row},
			{Key: key("imported"), State: idem.Completed, Kind: kind.Imported, UpdatedAt: now, ExpiresAt: later},
			{Key: key("declined"), State: idem.Completed, Kind: kind.Imported, Note: note.Imported(402), UpdatedAt: now, ExpiresAt: later},
			{Key: key("short"), State: idem.Completed, Kind: kind.Run, UpdatedAt: now, ExpiresAt: later.Add(-time.Minute)},
			{Key: key("killed"), State: idem.Interrupted, Kind: kind.Run, ExpiresAt: later},
			{Key: key("expiring"), State: idem.Completed, Kind: kind.Run, ExpiresAt: now.Add(time.Second)},
			{Key: key("request"), State: idem.Completed, Kind: "http", ExpiresAt: later},
			{Key: idem.Key{Scope: "s2", ID: "foreign"}, State: idem.Completed, Kind: kind.Run, ExpiresAt: later},
		}
		for _, rec := range all {
			_, err := store.Create(t.Context(), rec)
			require.NoError(t, err)
		}
		listed := func(x *scopeIndex, fp idem.Fingerprint) (ids []string) {
			for _, rec := range all {
				if expires, ok := x.expiry(rec.Key.ID, fp); ok {
					require.Equal(t, later, expires.UTC())
					ids = append(ids, rec.Key.ID)
				}
			}
			return ids
		}
		scan := func(rows bool) (*Ledger, *scopeIndex) {
			l := (&memoryTurns{MemoryStore: store}).ledger(t, time.Hour, RenewNever)
			t.Cleanup(func() { l.Finish(false) })
			l.rows = rows
			x, err := l.scan(t.Context())
			require.NoError(t, err)
			return l, x
		}
		l, lines := scan(false)
		_, rows := scan(true)
		require.Equal(t, []string{"done", "imported"}, listed(lines, idem.Fingerprint{}))
		require.Equal(t, []string{"done"}, listed(rows, row))
		require.Equal(t, []string{"imported"}, listed(rows, idem.Fingerprint{}))

		require.NotNil(t, l.trusted())
		time.Sleep(indexLife + time.Second)
		require.Nil(t, l.trusted())
	})
}
