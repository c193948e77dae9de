package summary

import (
	"cmp"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

// causeBytes is how much of an error identifies its group.
const causeBytes = 200

// Batch counts the unexpired keys of one scope by outcome, in constant memory. Items that were never started have no record.
type Batch struct {
	Scope       string    `json:"scope"`
	Done        int64     `json:"done"`
	Failed      int64     `json:"failed"`
	Interrupted int64     `json:"interrupted"`
	Running     int64     `json:"running"`
	Retryable   int64     `json:"retryable"` // failed or interrupted, and the next call runs them again
	UpdatedAt   time.Time `json:"updated_at,omitzero"`
	List        *List     `json:"list,omitempty"` // see ReadList
	Causes

	Commands bool `json:"-"` // it has a key of idemctl run or each
}

// RetryableFailure reports whether a record only keeps the failure of an attempt that left its key free, as a failed command does.
// state is that of admin.Found.
func RetryableFailure(r *idem.Record, state string) bool {
	return state == "retryable" && r.Resume && len(r.Steps) == 0
}

// Cause is the beginning of why a record failed or was interrupted, or "" in other states. It holds no output of a command.
// The arguments are those of Batch.Add.
func Cause(r *idem.Record, state string, ownerAlive *bool) string {
	switch {
	case outcome(r, state) == "":
		return ""
	case r.Error == "" && r.State != idem.Processing:
		return "no error was recorded"
	}
	cause := Why(PublicError(r), ownerAlive)
	if len(cause) > causeBytes {
		return strings.ToValidUTF8(cause[:causeBytes], "") + "…"
	}
	return strings.ToValidUTF8(cause, "\uFFFD") // as JSON would
}

// Why returns the error of an interrupted attempt or, if it stored none, what happened to its owner.
func Why(failure string, ownerAlive *bool) string {
	switch {
	case failure != "":
		return failure
	case ownerAlive != nil && !*ownerAlive:
		return "the owner process exited"
	}
	return "the owner's lease expired"
}

// Add counts a record of the scope; state and ownerAlive are those of admin.Found.
func (b *Batch) Add(r *idem.Record, state string, ownerAlive *bool) {
	builtin := r.BuiltinKind()
	if e := kind.Of(builtin); e.Role != kind.Key || e.Unlisted || state == "expired" || state == "damaged" {
		return
	}
	b.Commands = b.Commands || builtin == kind.Run
	if r.UpdatedAt.After(b.UpdatedAt) {
		b.UpdatedAt = r.UpdatedAt
	}
	switch {
	case state == "completed" && kind.IsRespelled(r.Note): // its copy counts
	case state == "completed":
		b.Done++
	case state == "processing":
		b.Running++
	case outcome(r, state) == "failed":
		b.Failed++
	default:
		b.Interrupted++
	}
	if b.add(r, state, ownerAlive); state == "retryable" {
		b.Retryable++
	}
}

// Finish ends the counting.
func (b *Batch) Finish() { b.finish() }

// Total is the number of keys counted.
func (b *Batch) Total() int64 { return b.Done + b.Failed + b.Interrupted + b.Running }

// compareBatches puts unfinished batches first, and then the most recent.
func compareBatches(x, y *Batch) int {
	return cmp.Or(cmp.Compare(min(1, y.unfinished()), min(1, x.unfinished())), y.UpdatedAt.Compare(x.UpdatedAt))
}
