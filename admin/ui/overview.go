package ui

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/convention/period"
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
	if h.config.HideValues {
		h.concealSummary(ctx, sum)
	}
	h.counted = &tally{sum, time.Now(), time.Since(began)}
	return h.counted, nil
}

// concealSummary applies conceal to the labels and errors that the overview shows. A summary does
// not name the kinds of their records, so concealSummary reads those.
func (h *Handler) concealSummary(ctx context.Context, sum *summary.Summary) {
	read := func(key idem.Key) *shown.Found {
		rec, err := h.guard.Store().Get(ctx, key)
		if err != nil {
			return &shown.Found{} // its error stays blank
		}
		found := h.judge().Look(ctx, rec, nil)
		h.conceal(&found)
		return &found
	}
	steps := &sum.Attention.Steps
	for _, e := range slices.Concat(sum.Interrupted.First, steps.Forward.First, steps.Undoing.First) {
		e.Label = ""
	}
	for _, e := range sum.Interrupted.First {
		if e.Error != "" {
			e.Error = read(e.Key()).Error
		}
	}
	for _, b := range sum.Batches.First {
		if len(b.Errors) == 0 {
			continue
		}
		b.Errors = b.Errors[:1]
		key, _ := idem.ParseKey(b.Errors[0].Example) // read fails for an invalid key
		b.Errors[0].Error = cause(read(key))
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
