package faults

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func newGuard(t *testing.T) *idem.Guard {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	return guard
}

func do(ctx context.Context, guard *idem.Guard, id int, work func(context.Context) error) error {
	key := idem.Key{Scope: "charge", ID: strconv.Itoa(id)}
	_, err := idem.Do(ctx, guard, key, nil, func(ctx context.Context, _ *idem.Attempt) (bool, error) {
		return true, work(ctx)
	})
	return err
}

// guarded returns a function that runs work under idem.Do.
func guarded(t *testing.T, s *site, work func(context.Context) error) func() outcome {
	guard := newGuard(t)
	return func() outcome {
		ctx := t.Context()
		if s.broken.Load() {
			ctx = s.caller
		}
		err := do(ctx, guard, 17, work)
		t.Log(err)
		switch {
		case err == nil:
			return completed
		case errors.Is(err, idem.ErrInterrupted):
			return interrupted
		case errors.Is(err, idem.ErrFailed) && s.fault.cause == nil: // a sibling's failure matches too
			return failed
		default:
			return released // which the next call confirms by completing
		}
	}
}

// callerContext returns a context, and a function that ends it as the fault describes.
func callerContext(f fault) (context.Context, func()) {
	if f.timeout {
		expired := make(chan struct{})
		return deadline{context.Background(), expired}, sync.OnceFunc(func() { close(expired) })
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	return ctx, func() { cancel(f.cause) }
}

// deadline is a context that expires on demand. A timer could expire before the call has reached the fault.
type deadline struct {
	context.Context
	expired chan struct{}
}

func (d deadline) Done() <-chan struct{} { return d.expired }

func (d deadline) Err() error {
	select {
	case <-d.expired:
		return context.DeadlineExceeded
	default:
		return nil
	}
}
