package ui

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/retry"
)

// A store that is slow to count or search still reads one key promptly, unlike one that hangs. A page
// tries that every pulseTime, and so reports a stall after at most pulseTime + stallTime.
const (
	pulseTime = time.Second
	stallTime = 3 * time.Second
)

var errStalled = &problem{
	status: http.StatusServiceUnavailable, title: "The store does not answer",
	text: "The service or server that holds it may be paused, stuck or overloaded.",
}

// stalledPage is the answer to a request that watch has cancelled.
func stalledPage(r *http.Request) answer {
	p := *errStalled
	if r.Method == http.MethodPost { // another page may follow a change that was made
		p.text += " Nothing was changed."
	}
	return explain(&p)
}

// stalls reports whether the store fails to read a key in time. An error is an answer too.
func stalls(ctx context.Context, s idem.Store) bool {
	ctx, cancel := context.WithTimeoutCause(ctx, stallTime, errStalled)
	defer cancel()
	_, err := s.Get(ctx, idem.Key{Scope: kind.EachCommand, ID: "any"})
	return err != nil && hasStalled(ctx)
}

func hasStalled(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errStalled) }

// watch cancels a request with errStalled if the store stalls. It never interrupts a form, whose
// change would then have an unknown outcome, but checks the store before it returns.
func (h *Handler) watch(r *http.Request, cancel context.CancelCauseFunc) {
	ctx := r.Context()
	check := func() {
		if stalls(ctx, h.guard.Store()) {
			cancel(errStalled)
		}
	}
	if r.Method == http.MethodPost {
		check()
		return
	}
	go func() {
		for retry.Sleep(ctx, pulseTime) {
			check()
		}
	}()
}
