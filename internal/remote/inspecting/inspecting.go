// Package inspecting lets idemctl open a server store for reading when the server is unfit for work.
package inspecting

import "context"

type key struct{}

// Mark returns a context with which Open accepts such a server. The store then rejects every write.
func Mark(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// Marked reports whether ctx stems from Mark.
func Marked(ctx context.Context) bool { return ctx.Value(key{}) != nil }
