package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/stores/capability"
)

func (h *Handler) summary(r *http.Request) (any, error) {
	ctx, form := r.Context(), r.URL.Query()
	limit, err := limitOf(form)
	if err != nil {
		return nil, err
	}
	var hours []idem.HourCounts
	if s, ok := capability.As[capability.Historian](h.guard.Store()); ok {
		if hours, err = s.History(ctx); err != nil && !errors.Is(err, errors.ErrUnsupported) {
			return nil, err
		}
	}
	sum := summary.New(idem.StoreNow(h.guard.Store()), limit, hours)
	if form.Has("within") {
		within, err := human.ParseDuration(form.Get("within"))
		if err != nil {
			return nil, refuse(http.StatusBadRequest, "invalid_parameter", "within must be a duration such as 5s")
		}
		sum.Deadline = time.Now().Add(within)
	}
	for ready := false; !ready; {
		if ready, err = sum.Prepare(ctx, h.guard.Store()); err != nil {
			return nil, err
		}
	}
	return sum, sum.Scan(ctx, h.judge(), func() bool { return !sum.Overdue() })
}

// Summarize implements searcher. It has the service count. With a selector, for the LastLines of
// failed commands, or if that fails, as after a gateway timeout, it fetches the records instead.
func (s serviceView) Summarize(ctx context.Context, sum *summary.Summary) error {
	if limit := sum.Largest.Limit; sum.Next == "" && limit <= pageRecords && sum.Only == nil {
		query, told := url.Values{"limit": {strconv.Itoa(limit)}}, summary.Summary{Done: true}
		if !sum.Deadline.IsZero() {
			query.Set("within", time.Until(sum.Deadline).String())
		}
		err := s.client.call(ctx, http.MethodGet, "v1/summary", query, nil, &told)
		if err == nil && told.Attention != nil && (!sum.LastLines || !mayHaveLastLines(&told)) {
			told.LastLines = sum.LastLines
			*sum = told
			return nil
		}
	}
	if ready, err := sum.Prepare(ctx, s.client); !ready {
		return err
	}
	for began := time.Now(); !sum.Done && time.Since(began) < selector.PartTime; {
		part, err := s.Search(ctx, sum.Query(), sum.Only, pageRecords)
		if err != nil {
			return err
		}
		for _, f := range part.Found {
			sum.Add(&f.Record, f.State, f.OwnerAlive)
		}
		sum.Reached(part.Next)
	}
	return nil
}

// mayHaveLastLines reports whether a command may have failed. A service's summary omits the output of commands.
func mayHaveLastLines(sum *summary.Summary) bool {
	failed := func(b *summary.Batch) bool { return len(b.Errors) > 0 }
	unlisted := sum.Batches.Count > int64(len(sum.Batches.First))
	return len(sum.Errors) > 0 && (unlisted || slices.ContainsFunc(sum.Batches.First, failed))
}
