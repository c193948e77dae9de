package unused

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
)

// failedWrites outlasts the renewal of a late claim and the first try to undo it.
const failedWrites = 3

// faultyClaims gives a guard a reason not to use the first claim of a key, and fails the writes that follow.
type faultyClaims struct {
	idem.Store
	why          reason
	cancel       context.CancelFunc // of the call
	outlivesCall bool               // a claim that is cancelled in flight still reaches the store

	writes int
	arrive func(context.Context) error // delivers such a claim; nil without one
	undone chan struct{}               // closed when a write after the claim has succeeded
}

func (s *faultyClaims) Unwrap() []idem.Store { return []idem.Store{s.Store} }

func (s *faultyClaims) admit(context.Context) error {
	if s.why == rejected && s.writes > 0 {
		return &rules.Refusal{Err: errStopping}
	}
	return nil
}

func (s *faultyClaims) Create(ctx context.Context, rec idem.Record) (stored idem.Record, err error) {
	err = s.write(ctx, func(ctx context.Context) (err error) {
		stored, err = s.Store.Create(ctx, rec)
		return err
	})
	return stored, err
}

func (s *faultyClaims) Swap(ctx context.Context, version uint64, rec idem.Record) (stored idem.Record, err error) {
	err = s.write(ctx, func(ctx context.Context) (err error) {
		stored, err = s.Store.Swap(ctx, version, rec)
		return err
	})
	return stored, err
}

func (s *faultyClaims) Delete(ctx context.Context, key idem.Key, version uint64) error {
	return s.write(ctx, func(ctx context.Context) error { return s.Store.Delete(ctx, key, version) })
}

func (s *faultyClaims) write(ctx context.Context, apply func(context.Context) error) error {
	s.writes++
	switch {
	case s.writes == 1:
		return s.claim(ctx, apply)
	case s.writes <= 1+failedWrites:
		return idem.ErrUnavailable
	}
	err := apply(ctx)
	if err == nil {
		close(s.undone)
	}
	return err
}

func (s *faultyClaims) claim(ctx context.Context, apply func(context.Context) error) error {
	switch s.why {
	case cancelled:
		defer s.cancel()
	case late:
		defer time.Sleep(idem.MinLease) // a real server rules out synctest
	case inFlight:
		s.cancel()
		if ctx.Err() != nil && s.outlivesCall {
			s.arrive = apply
			return ctx.Err()
		}
	case rejected:
	}
	return apply(ctx)
}
