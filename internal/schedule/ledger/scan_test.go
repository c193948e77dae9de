package ledger

import (
	"context"
	"iter"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// largeScope has a completed record for each number below size, and counts what is read.
type largeScope struct {
	idem.Store
	size, reads, scanned int
	expires              time.Time
}

func (s *largeScope) record(n int) idem.Record {
	return idem.Record{Key: idem.Key{Scope: "s", ID: strconv.Itoa(n)}, State: idem.Completed, Kind: "func", Version: 1, ExpiresAt: s.expires}
}

func (s *largeScope) Get(_ context.Context, key idem.Key) (idem.Record, error) {
	s.reads++
	if n, err := strconv.Atoi(key.ID); err == nil && n < s.size {
		return s.record(n), nil
	}
	return idem.Record{}, idem.ErrNotFound
}

func (s *largeScope) Scan(context.Context, idem.Query) iter.Seq2[idem.Record, error] {
	return func(yield func(idem.Record, error) bool) {
		for n := 0; n < s.size; n++ {
			if s.scanned++; !yield(s.record(n), nil) {
				return
			}
		}
	}
}

func TestScanIsProportionalToNewItems(t *testing.T) {
	t.Parallel()
	const large, gaveUp = 2 * firstScanLimit, firstScanLimit + 1
	for name, c := range map[string]struct{ scope, fresh, done, scanned, reads int }{
		"new items in a small scope":      {scope: 100, fresh: 5000, scanned: 100, reads: IndexAfter},
		"few new items in a large scope":  {scope: large, fresh: 5000, scanned: gaveUp, reads: 5000},
		"many new items in a large scope": {scope: large, fresh: 100_000, scanned: gaveUp + large, reads: IndexAfter + 4*firstScanLimit/scannedPerRead},
		"completed items":                 {scope: large, done: 5000, scanned: large, reads: IndexAfter},
		"completed items after new ones":  {scope: large, fresh: 5000, done: 5000, scanned: gaveUp + large, reads: 5000 + IndexAfter},
	} {
		t.Run(name, func(t *testing.T) {
			s := &largeScope{size: c.scope, expires: time.Now().Add(1000 * time.Hour)}
			l := New(t.Context(), s, nil, Settings{Scope: "s", Kind: "func", Retention: 100 * time.Hour, Renewal: RenewAlways})
			for n := range c.fresh {
				l.Keep(Item{ID: strconv.Itoa(c.scope + n)})
			}
			for n := range c.done {
				l.Keep(Item{ID: strconv.Itoa(n)})
			}
			require.NoError(t, l.Finish(true).NotRenewed)
			require.Equal(t, c.scanned, s.scanned)
			require.LessOrEqual(t, s.reads, c.reads)
		})
	}
}

func TestNewItemsBeforeTheWorkAreNotReadOneByOne(t *testing.T) {
	t.Parallel()
	s := &largeScope{size: 2 * firstScanLimit, expires: time.Now().Add(1000 * time.Hour)}
	l := New(t.Context(), s, nil, Settings{Scope: "s", Kind: "func", Retention: 100 * time.Hour, Renewal: RenewAlways})
	l.InKeyOrder(t.Context(), func() {
		for n := range 5000 {
			l.Keep(Item{ID: strconv.Itoa(s.size + n)})
		}
	})
	require.NoError(t, l.Finish(true).NotRenewed)
	require.LessOrEqual(t, s.reads, IndexAfter)
}
