//go:build !unix

package run

import "sync/atomic"

func newWords(_ *RoutingFilter, n int) []atomic.Uint64 { return make([]atomic.Uint64, n) }
