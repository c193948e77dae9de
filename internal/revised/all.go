// Package revised tells idemhttp of a setting whose meaning has changed since a release.
package revised

import "context"

type allKey struct{}

// WithAllWasField marks a request on a proxy route that has "compare-fields: all". Release 92833ef read that as the
// name of a field, so idemhttp must also match the records that it stored under this reading.
func WithAllWasField(ctx context.Context) context.Context {
	return context.WithValue(ctx, allKey{}, true)
}

// AllWasField reports whether ctx comes from WithAllWasField.
func AllWasField(ctx context.Context) bool { return ctx.Value(allKey{}) != nil }
