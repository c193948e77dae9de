package records

import (
	"context"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// retryables counts the failures that --state failed omits, during the passes that select the
// others. The zero value counts nothing.
type retryables struct {
	of   *selector.Matcher // the Reader.Only whose passes count
	wide *selector.Matcher // the same, with the state retryable

	failures int
	upTo     string // every record up to this key is counted
	done     bool   // every record is counted
}

// selectBy sets Only, and prepares the count for HintRetryable.
func (r *Reader) selectBy(f *Filter, only *selector.Matcher) {
	r.Only, r.retryables = only, retryables{}
	if r.app.Flags.Quiet || !f.names(shown.Failed) || f.names(shown.Retryable) {
		return
	}
	wide := *only
	wide.States = append(slices.Clone(only.States), string(shown.Retryable))
	r.retryables = retryables{of: only, wide: &wide}
}

// counter returns the count that a page continues without a gap, or nil.
func (r *Reader) counter(q idem.Query) *retryables {
	c := &r.retryables
	if c.of == nil || c.of != r.Only || c.done || q.Prefix != "" || q.After > c.upTo {
		return nil
	}
	return c
}

// widen returns the matcher for a page. c may be nil, as in takes and reach.
func (c *retryables) widen(only *selector.Matcher) *selector.Matcher {
	if c == nil {
		return only
	}
	return c.wide
}

// takes reports whether a record was selected only to be counted. It counts each record once, even
// if its page is read again.
func (c *retryables) takes(e *Entry) bool {
	if c == nil || shown.State(e.State) != shown.Retryable {
		return false
	}
	key := e.Key.String()
	if key > c.upTo && summary.RetryableFailure(&e.Record, e.State) {
		c.failures++
	}
	c.upTo = max(c.upTo, key)
	return true
}

// reach notes the key after which the next page starts, or "" after the last page.
func (c *retryables) reach(next string) {
	if c != nil {
		c.upTo, c.done = max(c.upTo, next), next == ""
	}
}

// HintRetryable points to the failures that --state failed omits, because they are not permanent.
// f is the filter of the last selection. It reads only the records that no pass has reached since.
func (r *Reader) HintRetryable(ctx context.Context, f *Filter) error {
	if r.retryables.of == nil {
		return nil
	}
	own := *r
	own.Only, own.Page, own.Unsized, own.Details = r.retryables.of, 0, true, false
	if !own.retryables.done {
		counted := *own.Only // a service need not send the others
		counted.States = []string{string(shown.Retryable)}
		own.retryables.wide = &counted
		rest := idem.Query{After: own.retryables.upTo, OmitValues: true}
		for _, err := range own.Entries(ctx, rest, func(*Entry) bool { return false }) {
			return err
		}
	}
	if failures := own.retryables.failures; failures > 0 {
		both := *f
		both.States = r.retryables.wide.States
		r.app.Note("The state retryable has %s. To list all failures: %s",
			human.Plural(failures, "more failure"), r.app.Hint("ls "+both.String()))
	}
	return nil
}
