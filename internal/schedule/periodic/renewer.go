package periodic

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/schedule/ledger"
)

const (
	// maxRenewalSpan bounds one renewal of the records of a call that outlasts its period.
	maxRenewalSpan = 24 * time.Hour
	// renewerPoll is the longest sleep before such a renewal. Timers stop while the machine sleeps,
	// but records expire.
	renewerPoll = time.Minute
)

// renewer renews the records of a period while its call outlasts them.
type renewer struct {
	call      *Call
	span      time.Duration             // that a renewal leaves of every record
	keptUntil atomic.Pointer[time.Time] // by the wall clock; no record expires earlier

	cancel context.CancelFunc
	done   sync.WaitGroup
}

func startRenewer(ctx context.Context, c *Call) *renewer {
	r := &renewer{call: c, span: min(c.Retention, maxRenewalSpan)}
	r.keptUntil.Store(&c.Period.KeptUntil)
	ctx, r.cancel = context.WithCancel(ctx)
	r.done.Go(func() {
		for more := true; more; more = retry.Sleep(ctx, min(renewerPoll, r.span/16)) {
			if left := r.left(); left > 0 && left < r.span/4 {
				r.renew(ctx)
			}
		}
	})
	return r
}

func (r *renewer) left() time.Duration { return time.Until(*r.keptUntil.Load()) }

// renew moves keptUntil if it has renewed every record in time. After a failure, the next poll tries again.
func (r *renewer) renew(ctx context.Context) {
	until := time.Now().Round(0).Add(r.span)
	l := ledger.New(ctx, r.call.Store, r.call.Turns, ledger.Settings{
		Scope: r.call.Scope, Retention: r.span, Renewal: ledger.RenewAlways, Kind: r.call.Kind, Amend: idem.Internal.Amend,
	})
	l.KeepScope()
	result := l.Finish(true)
	if result.NotRenewed == nil && ctx.Err() == nil && r.left() > 0 {
		r.keptUntil.Store(&until)
	}
}

// confirm returns an error if an item without a record may nevertheless have run, as after a long suspension.
func (r *renewer) confirm() error {
	if r.left() > 0 {
		return nil
	}
	return &Error{Ended: true, text: fmt.Sprintf(
		"the period of %s has ended and its records were not renewed in time, so completed items could run again", r.call.Scope)}
}

func (r *renewer) stop() {
	r.cancel()
	r.done.Wait()
}
