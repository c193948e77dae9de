// Package scratch carries a directory for temporary files across the exported Snapshot methods, whose signatures cannot change.
package scratch

import "context"

type key struct{}

// WithDir offers a directory for the case that the usual ones are full or read-only.
func WithDir(ctx context.Context, dir string) context.Context {
	return context.WithValue(ctx, key{}, dir)
}

// Dir returns the directory that was offered, or "".
func Dir(ctx context.Context) string {
	dir, _ := ctx.Value(key{}).(string)
	return dir
}
