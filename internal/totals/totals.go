// Package totals lets a caller of a file store's Info do without Records, RecordBytes and UsedBytes. Summing them reads an entry for
// every minute in which a record expires.
package totals

import (
	"context"
	"math"
)

// Unknown replaces each total that was not summed. It exceeds every bound on the size of a small store.
const Unknown = math.MaxInt64

type marker struct{}

// Optional returns a context with which Info reports the totals only if it has them in memory.
func Optional(ctx context.Context) context.Context { return context.WithValue(ctx, marker{}, marker{}) }

// AreOptional reports whether ctx derives from a result of Optional.
func AreOptional(ctx context.Context) bool { return ctx.Value(marker{}) != nil }
