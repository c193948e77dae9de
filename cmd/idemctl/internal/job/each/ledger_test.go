package each

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// memoryTurns is a ledgerStore that counts its groups of writes.
type memoryTurns struct {
	*idem.MemoryStore
	turns int
	err   error
}

// fileMethods completes an app.Store with methods that a ledger does not call.
type fileMethods struct{ app.Store }

func (m *memoryTurns) Turns(_ context.Context, work func(app.Store) (bool, error)) error {
	s := struct {
		*idem.MemoryStore
		fileMethods
	}{MemoryStore: m.MemoryStore}
	err := m.err
	for more := true; more && err == nil; m.turns++ {
		more, err = work(s)
	}
	return err
}
