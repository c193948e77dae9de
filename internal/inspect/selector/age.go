package selector

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// changedAfter reports whether a record has changed after the cutoff. A running attempt counts
// from its start, because it keeps renewing its lease.
func changedAfter(rec *idem.Record, state string, cutoff time.Time) bool {
	running := shown.State(state) == shown.Processing
	return rec.CreatedAt.After(cutoff) || rec.StartedAt.After(cutoff) || !running && rec.UpdatedAt.After(cutoff)
}

// failingBy reports whether a key is failing, and already was at the cutoff.
func failingBy(rec *idem.Record, cutoff time.Time) bool {
	since := shown.FailingSince(rec)
	return !since.IsZero() && !since.After(cutoff)
}

// jobKeys finds the keys that jobs still use. It is safe for concurrent use.
type jobKeys struct {
	last atomic.Pointer[scopeMark] // records arrive in the order of their keys
}

type scopeMark struct {
	scope string
	mark  expiry.Listing
}

// keptAfter reports whether a job that renews its keys may have named a finished key after the
// cutoff. An unfinished key counts from its last change, or a job that it blocks every night would
// hide it from an operator who looks for old ones.
func (j *jobKeys) keptAfter(ctx context.Context, store idem.Store, rec *idem.Record, cutoff time.Time) (bool, error) {
	builtin := rec.BuiltinKind()
	ofCommand, ofFunction := builtin == kind.Run || rec.Imported(), builtin == kind.Func
	if !rec.State.Finished() || !ofCommand && !ofFunction {
		return false, nil
	}
	replays := expiry.Listing{Until: rec.LastReplayAt, Retention: expiry.JobRetention} // by idemctl run
	if ofCommand && replays.MayFollow(cutoff, rec.ExpiresAt) {
		return true, nil
	}
	mark, err := j.markOf(ctx, store, rec.Key.Scope)
	return mark.MayFollow(cutoff, rec.ExpiresAt), err
}

func (j *jobKeys) markOf(ctx context.Context, store idem.Store, scope string) (expiry.Listing, error) {
	if last := j.last.Load(); last != nil && last.scope == scope {
		return last.mark, nil
	}
	rec, err := store.Get(ctx, idem.Key{Scope: kind.EachCommand, ID: scope})
	mark := expiry.ListingOf(rec.Value)
	switch {
	case errors.Is(err, idem.ErrCorrupt), errors.Is(err, idem.ErrFormat): // any item may be listed
		mark = expiry.Listing{Until: expiry.Forever}
	case err != nil && !errors.Is(err, idem.ErrNotFound):
		return mark, fmt.Errorf("find out when a job last listed scope %q: %w", scope, err)
	}
	j.last.Store(&scopeMark{scope, mark})
	return mark, nil
}
