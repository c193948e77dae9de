package runonce

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/runlog"
)

// finished reports whether rec holds the result of a run.
func finished(rec *idem.Record) bool { return rec.Predict(time.Time{}, false, 0).Finished() }

// expiryOf returns when a record should expire: later than it does if the user has passed a longer --retention. That counts
// from the end of the run, so repeating a call extends nothing.
func (f *runFlags) expiryOf(rec *idem.Record) time.Time {
	if wanted := rec.UpdatedAt.Add(f.retention).Truncate(time.Microsecond); f.retentionSet && wanted.After(rec.ExpiresAt) {
		return wanted
	}
	return rec.ExpiresAt
}

// extendRetention applies a longer --retention to the record that run replays. The replay does not depend on it.
func (r *onceRun) extendRetention(ctx context.Context, rec idem.Record) {
	var err error
	for finished(&rec) && r.flags.expiryOf(&rec).After(rec.ExpiresAt) {
		if rec, err = runlog.Amend(ctx, r.store, rec, r.flags.expiryOf(&rec)); err != nil && !errors.Is(err, idem.ErrConflict) {
			r.app.Warn("%s", render.Printable(fmt.Sprintf("the longer --retention was not applied to %s: %v", r.key, err)))
			return
		}
	}
}
