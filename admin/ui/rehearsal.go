package ui

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

// rehearse returns the error with which a resolution would be rejected, and changes nothing.
func rehearse(ctx context.Context, s idem.Store, r *resolve.Resolution, rec *idem.Record) error {
	if _, err := r.Apply(ctx, rehearsal{s}, rec); !errors.Is(err, errRehearsed) {
		return err
	}
	return nil
}

var errRehearsed = errors.New("the write was only rehearsed")

// rehearsal is a store whose valid writes fail with errRehearsed.
type rehearsal struct{ idem.Store }

func (rehearsal) Create(_ context.Context, rec idem.Record) (idem.Record, error) {
	return idem.Record{}, cmp.Or(rec.Validate(), errRehearsed)
}

func (s rehearsal) Swap(ctx context.Context, _ uint64, rec idem.Record) (idem.Record, error) {
	return s.Create(ctx, rec)
}

func (rehearsal) Delete(context.Context, idem.Key, uint64) error { return errRehearsed }

func (s rehearsal) Now() time.Time { return idem.StoreNow(s.Store) }

func (s rehearsal) LeaseRuns(rec idem.Record) bool { return idem.Running(s.Store, rec) }
