package summary

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/kind"
)

const (
	// listedErrors is how many groups of errors a batch lists.
	listedErrors = 10
	// trackedErrors is how many it counts at a time. Beyond that it forgets the rarer half, so that counts become lower bounds.
	trackedErrors = 256
	// causeBytes is how much of an error identifies its group.
	causeBytes = 200
)

// Batch counts the unexpired keys of one scope by outcome, in constant memory. Items that were never started have no record.
type Batch struct {
	Scope       string    `json:"scope"`
	Done        int64     `json:"done"`
	Failed      int64     `json:"failed"`
	Interrupted int64     `json:"interrupted"`
	Running     int64     `json:"running"`
	Retryable   int64     `json:"retryable"` // failed or interrupted, and the next call runs them again
	UpdatedAt   time.Time `json:"updated_at,omitzero"`
	// Errors are the most frequent, and OtherErrors counts the remaining failed and interrupted keys. Both are valid after Finish.
	Errors      []*ErrorGroup `json:"errors"`
	OtherErrors int64         `json:"other_errors"`

	Commands bool `json:"-"` // it has a key of idemctl run or each
	groups   map[[2]string]*ErrorGroup
}

// ErrorGroup counts the keys that have the same state and error.
type ErrorGroup struct {
	State     string `json:"state"` // "failed" or "interrupted"
	Error     string `json:"error"` // see Cause
	Count     int64  `json:"count"`
	Retryable int64  `json:"retryable"`
	Example   string `json:"example"` // a key
}

// RetryableFailure reports whether a record only keeps the failure of an attempt that left its key free, as a failed command does.
// state is that of admin.Found.
func RetryableFailure(r *idem.Record, state string) bool {
	return state == "retryable" && r.Resume && len(r.Steps) == 0
}

// Cause is the beginning of why a record failed or was interrupted, or "" in other states. The arguments are those of Batch.Add.
func Cause(r *idem.Record, state string, ownerAlive *bool) string {
	switch {
	case state != "failed" && state != "interrupted" && state != "retryable":
		return ""
	case r.Error == "" && r.State != idem.Processing:
		return "no error was recorded"
	}
	cause := Why(r.Error, ownerAlive)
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
	var group *ErrorGroup
	switch {
	case state == "completed":
		b.Done++
		return
	case state == "processing":
		b.Running++
		return
	case state == "failed", RetryableFailure(r, state):
		b.Failed++
		group = b.group("failed", Cause(r, state, ownerAlive), r.Key)
	default:
		b.Interrupted++
		group = b.group("interrupted", Cause(r, state, ownerAlive), r.Key)
	}
	if group.Count++; state == "retryable" {
		b.Retryable++
		group.Retryable++
	}
}

func (b *Batch) group(state, cause string, key idem.Key) *ErrorGroup {
	if g := b.groups[[2]string{state, cause}]; g != nil {
		return g
	}
	if b.groups == nil {
		b.groups = make(map[[2]string]*ErrorGroup)
	}
	if len(b.Errors) == trackedErrors {
		b.keepErrors(trackedErrors / 2)
	}
	g := &ErrorGroup{State: state, Error: cause, Example: key.String()}
	b.groups[[2]string{state, cause}], b.Errors = g, append(b.Errors, g)
	return g
}

// keepErrors sorts the groups and keeps the n largest.
func (b *Batch) keepErrors(n int) {
	slices.SortStableFunc(b.Errors, func(x, y *ErrorGroup) int { return cmp.Compare(y.Count, x.Count) })
	n = min(n, len(b.Errors))
	for _, g := range b.Errors[n:] {
		b.OtherErrors += g.Count
		delete(b.groups, [2]string{g.State, g.Error})
	}
	b.Errors = append([]*ErrorGroup{}, b.Errors[:n]...)
}

// Finish ends the counting.
func (b *Batch) Finish() {
	b.keepErrors(listedErrors)
	b.groups = nil
}

// Total is the number of keys counted.
func (b *Batch) Total() int64 { return b.Done + b.Failed + b.Interrupted + b.Running }

// compareBatches puts unfinished batches first, and then the most recent.
func compareBatches(x, y *Batch) int {
	return cmp.Or(cmp.Compare(min(1, y.Total()-y.Done), min(1, x.Total()-x.Done)), y.UpdatedAt.Compare(x.UpdatedAt))
}
