package app

import (
	"cmp"
	"context"
	"errors"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/core/retry"
)

// firstAnswerTime is the least time that a command waits for a service's first answer. Tests shorten it.
var firstAnswerTime = retry.Limit

// ErrPaused is the cause of a command's failure if a service has not answered in time.
var ErrPaused = errors.New("it may be paused")

// dial limits the wait for a service's first answer, because the socket of a paused service still
// accepts connections. No change has been sent by then, and later calls may take any time. A job
// keeps waiting, because it may have an outcome to record.
func (h *Handle) dial(ctx context.Context) (*admin.Client, error) {
	if h.access.has(Job) {
		return h.app.dial(ctx, h.Path)
	}
	limit := max(firstAnswerTime, h.app.Flags.LockTimeout) // top and tail shorten the one in Config
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	service, err := h.app.dial(limited, h.Path)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return nil, Fail(ExitLocked, "resume or restart the service, or pass a longer --lock-timeout",
			"the service of %s has not answered for %s: %w", cmp.Or(h.app.addr(), h.Path), limit, ErrPaused)
	}
	return service, err
}
