package rules

import "context"

// AmendFunc is the type of private.Amend. The type parameters are always idem.Store and idem.Record.
type AmendFunc[Store, Record any] func(ctx context.Context, s Store, rec Record, change func(*Record) bool) (Record, error)

// amend holds an AmendFunc, whose type arguments this package cannot import.
var amend any

// RegisterAmend is called when package idem is initialized, so that its unexported function is available to package private.
func RegisterAmend[Store, Record any](f AmendFunc[Store, Record]) { amend = f }

// RegisteredAmend returns that function.
func RegisteredAmend[Store, Record any]() AmendFunc[Store, Record] {
	return amend.(AmendFunc[Store, Record])
}
