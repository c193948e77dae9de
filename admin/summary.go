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
	"github.com/idembolt/idem/internal/capability"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/spelling"
)

// Summarize adds the next records of the store to sum, and is called until sum.Done. A file may be released between calls.
func (j Judge) Summarize(ctx context.Context, sum *summary.Summary) error {
	if ready, err := prepareSummary(ctx, j.store, sum); !ready {
		return err
	}
	began := time.Now()
	return j.scan(ctx, sum, func() bool { return time.Since(began) < searchTime })
}

// prepareSummary reads the next lists of batches and sizes of large outputs, and reports whether the records can follow. With a deadline, they follow in any case.
func prepareSummary(ctx context.Context, s idem.Store, sum *summary.Summary) (ready bool, err error) {
	done, err := sum.Lists.Read(ctx, s, searchTime)
	if done {
		done, err = sum.Outputs.Read(ctx, s, searchTime)
	}
	return err == nil && (done || !sum.Deadline.IsZero()), err
}

// scanStep is how many records a scan reads between checks: reading the clock costs as much as counting a record.
const scanStep = 32

// scan adds records to sum until they end or more returns false.
func (j Judge) scan(ctx context.Context, sum *summary.Summary, more func() bool) error {
	read := 0
	for rec, err := range sum.Only.Scan(ctx, j.store, sum.Query(), func(string, string, int) {}) {
		if err != nil && rec.Key == (idem.Key{}) {
			return err
		}
		state, ownerAlive := j.state(ctx, &rec, err)
		if selected, err := sum.Only.Selects(ctx, j.store, &rec, state); err != nil {
			return err
		} else if selected {
			sum.Add(&rec, state, ownerAlive)
		}
		if read++; read%scanStep == 0 && err == nil && !more() { // a scan cannot resume after a damaged key
			sum.Reached(rec.Key.String())
			return nil
		}
	}
	sum.Reached("")
	return nil
}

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
		within, err := spelling.Duration(form.Get("within"))
		if err != nil {
			return nil, refuse(http.StatusBadRequest, "invalid_parameter", "within must be a duration such as 5s")
		}
		sum.Deadline = time.Now().Add(within)
	}
	for ready := false; !ready; {
		if ready, err = prepareSummary(ctx, h.guard.Store(), sum); err != nil {
			return nil, err
		}
	}
	return sum, h.judge().scan(ctx, sum, func() bool { return !sum.Overdue() })
}

// Summarize is not for applications, which use GET /v1/summary: its types are internal. idemctl and
// package ui call it until sum.Done.
//
// It has the service count. With a selector, for the LastLines of failed commands, or if that fails,
// as with an older service or a gateway timeout, it fetches the records instead.
func (c *Client) Summarize(ctx context.Context, sum *summary.Summary) error {
	if limit := sum.Largest.Limit; sum.Next == "" && limit <= pageRecords && sum.Only == nil {
		query, told := url.Values{"limit": {strconv.Itoa(limit)}}, summary.Summary{Done: true}
		if !sum.Deadline.IsZero() {
			query.Set("within", time.Until(sum.Deadline).String())
		}
		err := c.call(ctx, http.MethodGet, "v1/summary", query, nil, &told)
		if err == nil && told.Attention.Complete() && (!sum.LastLines || !mayHaveLastLines(&told)) {
			told.LastLines = sum.LastLines
			*sum = told
			return nil
		}
	}
	if ready, err := prepareSummary(ctx, c, sum); !ready {
		return err
	}
	for began := time.Now(); !sum.Done && time.Since(began) < searchTime; {
		part, err := c.Search(ctx, sum.Query(), sum.Only, pageRecords)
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
