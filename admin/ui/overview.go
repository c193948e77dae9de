package ui

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

const (
	// urgentShown is how many interrupted keys the overview names.
	urgentShown = 10
	// countTime is how long the overview counts before it shows lower bounds.
	countTime = 5 * time.Second
)

// tally is a summary and what it cost.
type tally struct {
	*summary.Summary
	at   time.Time
	took time.Duration
}

// Live is the number of unexpired records in a state, or in all states for "".
func (t *tally) Live(state string) int {
	switch state {
	case "":
		return int(t.Summary.Live())
	case admin.StateDamaged:
		return int(t.Damaged)
	case admin.StateExpired:
		return 0
	case idem.Failed.String(): // see shownState
		return int(t.Count(state) + t.RetryableFailures)
	case admin.StateRetryable:
		return int(t.Count(state) - t.RetryableFailures)
	}
	return int(t.Count(state))
}

// Where counting takes longer than quickCount it rests for restFactor times as long, however often pages are asked for.
const (
	quickCount = 100 * time.Millisecond
	restFactor = 10
)

// count returns the counts of now, or of a moment ago if counting takes long.
func (h *Handler) count(ctx context.Context) (*tally, error) {
	h.counting.Lock()
	defer h.counting.Unlock()
	if last := h.counted; last != nil && last.took > quickCount && time.Since(last.at) < restFactor*last.took {
		return last, nil
	}
	s := admin.Internal.Searcher(h.guard.Store())
	began, sum := time.Now(), summary.New(idem.StoreNow(h.guard.Store()), urgentShown, nil)
	for sum.Deadline = began.Add(countTime); !sum.Done; {
		if err := s.Summarize(ctx, sum); err != nil {
			return nil, err
		}
	}
	for _, e := range sum.Interrupted.First {
		if e.Error != "" {
			e.Error = summary.FullError(&h.reread(ctx, e.Key().String()).Record)
		}
	}
	if h.config.HideValues {
		h.concealSummary(ctx, sum)
	}
	h.counted = &tally{sum, time.Now(), time.Since(began)}
	return h.counted, nil
}

// reread returns a record that a summary names, as a page may show it. A summary has neither its
// kind nor its command's last line. The result is empty if the record cannot be read.
func (h *Handler) reread(ctx context.Context, name string) *shown.Found {
	key, _ := idem.ParseKey(name) // Get fails for an invalid key
	rec, err := h.guard.Store().Get(ctx, key)
	if err != nil {
		return &shown.Found{}
	}
	found := h.judge().Look(ctx, rec, nil)
	h.conceal(&found)
	return &found
}

// concealSummary applies conceal to the labels and the errors of batches that the overview shows.
func (h *Handler) concealSummary(ctx context.Context, sum *summary.Summary) {
	steps := &sum.Attention.Steps
	for _, e := range slices.Concat(sum.Interrupted.First, steps.Forward.First, steps.Undoing.First) {
		e.Label = ""
	}
	for _, b := range sum.Batches.First {
		if len(b.Errors) == 0 {
			continue
		}
		b.Errors = b.Errors[:1]
		b.Errors[0].Error = cause(h.reread(ctx, b.Errors[0].Example))
	}
}

// overview is the first page.
type overview struct {
	*tally
	Now     time.Time
	Info    *idem.BoltInfo // nil if the store has no file
	Traffic *calls         // nil if the store keeps no history
	Filter  filter         // none, for links

	Outboxes []admin.OutboxStats // that have something to show

}

// HasReruns reports whether the batches on the page have more interrupted items than there are keys
// to resolve. A batch also counts the items that its next call may run again.
func (o *overview) HasReruns() bool {
	var items int64
	for _, b := range o.Batches.First {
		items += b.Interrupted
	}
	return items > o.Count(idem.Interrupted.String())
}

// Heading states how many keys an operator must resolve.
func (o *overview) Heading() string {
	n, state := o.Count(idem.Interrupted.String()), "interrupted"
	if o.HasReruns() {
		state = "waiting to be resolved"
	}
	heading := human.Plural(n, "key") + " are " + state
	switch {
	case n == 0 && o.Next != "":
		return "No key is " + state + " so far"
	case n == 0:
		return "No key is " + state
	case n == 1:
		heading = "1 key is " + state
	}
	if o.Next != "" {
		return "At least " + heading
	}
	return heading
}

// ListsPeriodicKey reports whether one of the interrupted keys on the page has a period.
func (o *overview) ListsPeriodicKey() bool {
	return slices.ContainsFunc(o.Interrupted.First, func(e *summary.Entry) bool { return period.InKey(e.Scope, e.ID) })
}

func (h *Handler) overview(r *http.Request) (answer, error) {
	ctx := r.Context()
	counted, err := h.count(ctx)
	if err != nil {
		return answer{}, err
	}
	o := overview{tally: counted, Now: idem.StoreNow(h.guard.Store())}
	info, err := h.info(ctx)
	if err == nil && info.ID != "" {
		o.Info = &info
	}
	if o.Outboxes, err = h.usedOutboxes(ctx); err != nil {
		return answer{}, err
	}
	if o.Traffic, err = h.calls(r, o.Now); err != nil {
		return answer{}, err
	}
	return answer{page: "overview", title: "Overview", body: &o}, nil
}
