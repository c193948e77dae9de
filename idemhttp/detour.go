package idemhttp

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/protocol"
)

// A detour is a request that matches a route of idemctl's proxy but that the service may send to another handler, because
// of the spelling of its path or an override. That handler may answer 200 without checking a signature. A sender may also
// use such a spelling for every delivery, so a detour is neither rejected nor rewritten. Unless its signature is verified,
// it is recorded in a separate scope, where it cannot occupy the id of a direct delivery.
//
// A record in that scope answers any later request with the same method, path and overrides, even if the route has
// changed so that the request is direct or verified: the service sent both to the same handler.

// overridesPart holds protocol.Proxied.Overrides in the record of a detour. Older records lack this
// part.
const overridesPart = "overrides"

// errDetour releases the key in the route's own scope.
var errDetour = fmt.Errorf("%w to the scope for detours", rules.ErrRerouted)

// do calls the guard. A record in the route's own scope answers every request. The scope for detours is used only while the
// key is held in the route's own, so that a detour and a direct request never run concurrently.
func (x *exchange) do(ctx context.Context, input idem.Parts, rules private.Rules, opts []idem.CallOption) (idem.Result[[]byte], error) {
	var detour *detourAnswer
	res, err := idem.Do(ctx, x.m.guard, x.key, input, func(ctx context.Context, a *idem.Attempt) ([]byte, error) {
		if !x.detach() {
			return nil, errGone
		}
		if detour = x.tryDetour(ctx, opts); detour != nil {
			return nil, errDetour
		}
		return x.run(ctx, a)
	}, append(opts, private.With(rules))...)
	if detour != nil {
		x.key = detour.key
		return detour.res, detour.err
	}
	return res, err
}

// detourAnswer is the outcome of a request in the scope for detours.
type detourAnswer struct {
	key idem.Key
	res idem.Result[[]byte]
	err error
}

// tryDetour returns nil if the request is to run in the route's own scope.
func (x *exchange) tryDetour(ctx context.Context, opts []idem.CallOption) *detourAnswer {
	if !x.proxied.TakesEvents {
		return nil
	}
	d := detourAnswer{key: idem.Key{Scope: protocol.DetourScope(x.key.Scope), ID: x.key.ID}}
	trusted := !x.proxied.Detour || x.proxied.Verified
	if trusted {
		switch rec, err := x.m.guard.Store().Get(ctx, d.key); {
		case errors.Is(err, idem.ErrNotFound):
			return nil
		case err != nil:
			d.err = err
			return &d
		case !x.proxied.Detour && !hasPart(rec, overridesPart): // it may be a forgery that differed only in an override
			return nil
		}
	}
	overrides := idem.Part{Name: overridesPart, Data: []byte(x.proxied.Overrides)}
	input, rules, err := x.input(ctx, trusted, overrides) // again: the parts are too large to keep while a handler runs
	if err != nil {
		d.err = err
		return &d
	}
	d.res, d.err = idem.Do(ctx, x.m.guard, d.key, input, x.run, append(slices.Clip(opts), private.With(rules))...)
	// The same event at another host or query is rejected, as in the route's own scope. Any other difference may be a forgery's.
	mismatch, ok := errors.AsType[*idem.MismatchError](d.err)
	if trusted && x.rec == nil && ok && !onlyHostOrQuery(mismatch.Parts) {
		return nil
	}
	return &d
}

// isDetour reports whether rec is from the scope for detours.
func (x *exchange) isDetour(rec *idem.Record) bool { return rec.Key.Scope != x.key.Scope }

func onlyHostOrQuery(parts []string) bool {
	return len(parts) > 0 && !slices.ContainsFunc(parts, func(part string) bool { return part != "host" && part != "query" })
}
