// Package opentx records in a context that the function of a transaction is running.
package opentx

import (
	"context"
	"sync/atomic"
)

// Mark identifies one run of a transaction's function. The zero value is ready for Enter.
type Mark struct {
	outer *Mark // of the transaction in whose function this one runs, or nil
	ended atomic.Bool
}

type contextKey struct{}

// Enter returns the context for the transaction's function. It must be called only once.
func (m *Mark) Enter(ctx context.Context) context.Context {
	m.outer = Running(ctx)
	return context.WithValue(ctx, contextKey{}, m)
}

// Leave reports that the function has ended. A context that outlives it no longer counts.
func (m *Mark) Leave() { m.ended.Store(true) }

// Running returns the innermost transaction of ctx whose function is still running, or nil.
func Running(ctx context.Context) *Mark {
	m, _ := ctx.Value(contextKey{}).(*Mark)
	for m != nil && m.ended.Load() {
		m = m.outer
	}
	return m
}
