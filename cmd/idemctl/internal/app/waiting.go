package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/platform/proc"
)

const (
	// silentWait is how long a job may wait for its store after a signal without an explanation.
	silentWait = 3 * time.Second
	// slowCall is the duration from which a call counts as waiting.
	slowCall = time.Second
)

// waitNote is the state of ExplainWaits.
type waitNote struct {
	near, due context.Context // they end slowCall before the end of silentWait, and at its end
	once      sync.Once
}

// ExplainWaits makes a job report once that it is waiting for its store, if it still does some seconds after signalled has ended.
func (a *App) ExplainWaits(signalled context.Context) (stop func()) {
	near, endNear := context.WithCancel(context.Background())
	due, endDue := context.WithCancel(context.Background())
	a.waits = &waitNote{near: near, due: due}
	stopNear, stopDue := retry.AfterEnd(signalled, silentWait-slowCall, endNear), retry.AfterEnd(near, slowCall, endDue)
	return func() {
		stopNear()
		stopDue()
	}
}

// withWaitNote runs call for ExplainWaits. A job waits if a call is slow, or fails in a way that
// the guard retries.
func (h *Handle) withWaitNote(ctx context.Context, call func() error) error {
	w := h.app.waits
	if w == nil || !h.isLocalJob() {
		return call()
	}
	explain := func() { w.once.Do(h.explainWait) }
	defer retry.AfterEnd(w.near, slowCall, explain)()
	err := call()
	retried := errors.Is(err, idem.ErrLocked) || errors.Is(err, storage.ErrAbsent) || retry.IsDropped(err)
	if retried && ctx.Err() == nil && w.due.Err() != nil {
		explain()
	}
	return err
}

func (h *Handle) explainWait() {
	h.app.Note("idemctl: waiting for %s; killing this job can leave its work unrecorded", h.describeHeld())
}

// describeHeld must not take mu, which is held while a service does not answer.
func (h *Handle) describeHeld() string {
	store := render.Printable(h.Path)
	pid, held := proc.LockHolder(h.Path)
	_, err := os.Lstat(h.Path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		store += " to be put back"
	case held && pid != os.Getpid():
		store += fmt.Sprintf(", which pid %d holds", pid)
	}
	return store
}
