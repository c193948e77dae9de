// Package aged generates the file stores of the benchmarks. Their records were created and expire at different times, as in a store
// that is written around the clock.
package aged

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/idembolt/idem"
)

// Year is the usual age of a store.
const Year = 365 * 24 * time.Hour

// Store describes the contents of a store.
type Store struct {
	Records int
	// Template has the scope of the records, and all fields other than their ids and times.
	Template idem.Record
	// ID returns the id of the n-th record.
	ID func(n int) string
	// Fingerprint, unless nil, replaces that of the template.
	Fingerprint func(idem.Key) idem.Fingerprint
	// The records were created at even intervals during the Age before Now.
	Now time.Time
	Age time.Duration
	// They expire in the same order, during the ExpirySpan after FirstExpiry.
	FirstExpiry time.Time
	ExpirySpan  time.Duration
	// Every OutputEvery-th record is that of a command with a large output. Zero means none.
	OutputEvery int
}

// New describes a year of 400-byte results under keys that sort in random order. The oldest expires in 30 days.
func New(scope string, records int) Store {
	now := time.Now()
	return Store{
		Records:  records,
		Template: idem.Record{Key: idem.Key{Scope: scope}, State: idem.Completed, Kind: "func", Attempt: 1, Value: text(400)},
		ID:       func(n int) string { return fmt.Sprintf("%016x-%013d", uint64(n)*0x9E3779B97F4A7C15, n) },
		Now:      now, Age: Year,
		FirstExpiry: now.Add(30 * 24 * time.Hour), ExpirySpan: Year,
	}
}

// Record returns the n-th oldest record, from 0, without its large output.
func (s Store) Record(n int) idem.Record {
	part := func(span time.Duration) time.Duration { return span / time.Duration(s.Records) * time.Duration(n) }
	rec := s.Template
	rec.Key.ID = s.ID(n)
	if s.Fingerprint != nil {
		rec.Fingerprint = s.Fingerprint(rec.Key)
	}
	rec.CreatedAt = s.Now.Add(part(s.Age) - s.Age)
	rec.StartedAt, rec.UpdatedAt = rec.CreatedAt, rec.CreatedAt
	rec.ExpiresAt = s.FirstExpiry.Add(part(s.ExpirySpan))
	return rec
}

// Write adds the records to the file at path, which it creates if necessary. It writes faster than the store merges: see Merge.
func (s Store) Write(ctx context.Context, path string) error {
	store, err := idem.OpenBoltStore(ctx, path, idem.BoltConfig{})
	if err != nil {
		return err
	}
	const writers = 512 // they share syncs
	errs := make([]error, writers)
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for n := w; n < s.Records && errs[w] == nil; n += writers {
				errs[w] = s.create(ctx, store, n)
			}
		})
	}
	wg.Wait()
	return errors.Join(cmp.Or(errs...), store.Close())
}

func (s Store) create(ctx context.Context, store *idem.BoltStore, n int) error {
	if output := s.Output(n); output != nil {
		return createWithOutput(ctx, store, s.Record(n), output)
	}
	_, err := store.Create(ctx, s.Record(n))
	return err
}

// Merge finishes the merges that are due in a closed file, as a store that grew slowly would have done.
func Merge(ctx context.Context, path string) error {
	// A visitor has no background work. Its Expire merges until nothing is due or the limit is reached.
	store, err := idem.OpenBoltStore(ctx, path, idem.Internal.Visitor(idem.BoltConfig{}))
	if err != nil {
		return err
	}
	_, err = store.Expire(ctx, math.MaxInt32)
	return errors.Join(err, ctx.Err(), store.Close())
}
