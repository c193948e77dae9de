package rules

import (
	"context"
	"sync/atomic"
)

// This file records in a context that the function of a transaction is running.

// OpenTx identifies one run of a transaction's function. The zero value is ready for Enter.
type OpenTx struct {
	outer *OpenTx // of the transaction in whose function this one runs, or nil
	ended atomic.Bool
}

type txKey struct{}

// Enter returns the context for the transaction's function. It must be called only once.
func (m *OpenTx) Enter(ctx context.Context) context.Context {
	m.outer = RunningTx(ctx)
	return context.WithValue(ctx, txKey{}, m)
}

// Leave reports that the function has ended. A context that outlives it no longer counts.
func (m *OpenTx) Leave() { m.ended.Store(true) }

// RunningTx returns the innermost transaction of ctx whose function is still running, or nil.
func RunningTx(ctx context.Context) *OpenTx {
	m, _ := ctx.Value(txKey{}).(*OpenTx)
	for m != nil && m.ended.Load() {
		m = m.outer
	}
	return m
}
