// Package inspecting lets idemctl open a server store for reading when the server is unfit for work.
package inspecting

import "context"

// Unfit is the warning of a store that was opened in this way. Its other warnings give the reason.
const Unfit = "The records can be read, but no work can run on this server"

type key struct{}

// Mark returns a context with which Open accepts such a server. The store then rejects every write.
func Mark(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// Marked reports whether ctx stems from Mark.
func Marked(ctx context.Context) bool { return ctx.Value(key{}) != nil }
