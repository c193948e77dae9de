package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/removal"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

const (
	// applyTime is how long one request changes records. The page that follows offers to continue.
	applyTime = 15 * time.Second
	// writesAtOnce is how many records are changed concurrently, so that they share an fsync.
	writesAtOnce = 256
)

// applied is the result of a confirmed preview. Its Picked are the targets that remain.
type applied struct {
	*bulk
	Done    int
	Skipped int
	First   []skipped
	Next    string // see preview

	batches removal.Batches // of the removed records
}

// skipped is a target that was left alone.
type skipped struct {
	Key idem.Key
	Why string
}

func (a *applied) skip(key idem.Key, why string) {
	if a.Skipped++; len(a.First) < pageRecords {
		a.First = append(a.First, skipped{key, why})
	}
}

// Rest returns the request for the records that the preview had not reached.
func (a *applied) Rest() [][2]string { return a.from(a.Next) }

// change changes a previewed record. It reports false if the record has changed since.
type change func(context.Context, idem.Store, resolve.Target) (bool, error)

// turnTaker is a store that opens its file for each call, and can keep it open for several.
type turnTaker interface {
	Turn(ctx context.Context, calls func(idem.Store) error) error
}

// removeBatches deletes the records of the batches that have lost their last item.
func (h *Handler) removeBatches(ctx context.Context, batches *removal.Batches) error {
	for _, own := range batches.Met {
		if err := removal.DeleteIfUnused(ctx, h.guard.Store(), &own); err != nil {
			return fmt.Errorf("the items were removed, but %q remains: %w", own.Key.String(), err)
		}
	}
	return nil
}

func (h *Handler) applyBulk(r *http.Request) (answer, error) {
	b, err := h.bulkOf(r)
	if err != nil {
		return answer{}, err
	}
	if len(b.Picked) == 0 {
		return answer{}, errTargets // a filter is never applied without its preview
	}
	apply := change(resolve.Remove)
	if !b.Remove {
		resolution, err := h.resolution(r.Context(), b)
		if err != nil {
			return answer{}, &problem{status: http.StatusBadRequest, title: "Invalid request", text: err.Error()}
		}
		apply = resolution.ApplyTo
	}
	a := &applied{bulk: b, Next: r.FormValue("next")}
	turn := func(s idem.Store) error { return h.applySome(r, s, a, apply) }
	for began := time.Now(); err == nil && len(a.Picked) > 0 && time.Since(began) < applyTime; {
		if s, ok := h.guard.Store().(turnTaker); ok {
			err = s.Turn(r.Context(), turn)
		} else {
			err = turn(h.guard.Store())
		}
	}
	err = cmp.Or(err, h.removeBatches(r.Context(), &a.batches))
	page := answer{page: "applied", title: b.Verb() + "d records", body: a}
	if err != nil {
		a.Problem, page.status = err.Error(), explain(err).status
	}
	return page, nil
}

// applySome changes the next targets. Those that fail remain.
func (h *Handler) applySome(r *http.Request, s idem.Store, a *applied, apply change) error {
	some := a.Picked[:min(len(a.Picked), writesAtOnce)]
	what := "settle"
	if a.Remove {
		what = "remove"
		for _, t := range some {
			if err := a.batches.Read(r.Context(), s, t.Key); err != nil {
				return err
			}
		}
	}
	done, errs := make([]bool, len(some)), make([]error, len(some))
	var calls sync.WaitGroup
	for i, t := range some {
		calls.Go(func() { done[i], errs[i] = apply(r.Context(), s, t) })
	}
	calls.Wait()
	var failed []resolve.Target
	for i, t := range some {
		err := errs[i]
		switch {
		case errors.Is(err, idem.ErrNotInterrupted): // the error names the processes
			a.skip(t.Key, err.Error())
			errs[i] = nil
		case err != nil:
			failed = append(failed, t)
		case done[i]:
			a.Done++
			a.batches.Meet(t.Key)
		default:
			err = idem.ErrConflict
			a.skip(t.Key, "it changed after the preview, or this form was already submitted")
		}
		h.tell(r, what, t.Key, err)
	}
	if a.Picked = a.Picked[len(some):]; failed != nil {
		a.Picked = slices.Concat(failed, a.Picked)
	}
	return cmp.Or(errs...)
}
