package shown

import (
	"context"
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/convention/worklist"
)

// rejectionsFormat is a stored format; see docs/format.md.
const rejectionsFormat = "calls with other input were rejected from %s to %s (%d in a row)"

// Rejections are the calls of idemctl run that a completed key has rejected since its last
// successful call. The record keeps them as its error, but its work still counts as done.
type Rejections struct {
	Count       int
	First, Last time.Time // in store time
}

// RejectionsOf returns the rejections of a record, which are zero if it has none.
func RejectionsOf(rec *idem.Record) Rejections {
	if rec.State != idem.Completed || rec.Error == "" {
		return Rejections{}
	}
	var r Rejections
	var first, last string
	if _, err := fmt.Sscanf(rec.Error, rejectionsFormat, &first, &last, &r.Count); err != nil {
		return Rejections{}
	}
	if r.First.UnmarshalText([]byte(first)) != nil || r.Last.UnmarshalText([]byte(last)) != nil {
		return Rejections{}
	}
	return r
}

// With returns the rejections after another one.
func (r Rejections) With(now time.Time) Rejections {
	if r.Count == 0 {
		r.First = now
	}
	return Rejections{r.Count + 1, r.First, now}
}

// String returns the error of the record.
func (r Rejections) String() string {
	return fmt.Sprintf(rejectionsFormat, r.First.UTC().Format(time.RFC3339), r.Last.UTC().Format(time.RFC3339), r.Count)
}

// Rejected reports whether the job's last call has rejected a completed key for its input. The
// item of a batch needs MarkChanged first.
func (f *Found) Rejected() bool {
	return State(f.State) == Completed && (f.Error == note.InputChanged || RejectionsOf(&f.Record).Count > 0)
}

// MarkChanged gives a completed item the error that the counts of its batch show, if the last call
// found it changed. The record is then only for display.
func (f *Found) MarkChanged(ctx context.Context, s idem.Store) {
	if State(f.State) == Completed {
		watched := idem.Internal.ReadList(ctx, s, f.Key.Scope).Watch(idem.StoreNow(s))
		idem.Internal.Count(new(worklist.Keys), watched, &f.Record, Completed)
	}
}
