package private

import (
	"context"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/stores/capability"
)

// TxRecords is the store that idem.Tx.Records returns.
type TxRecords interface {
	// Mark identifies the transaction.
	Mark() *rules.OpenTx
	// File returns the store on which the transaction runs. It reports false in a View, whose
	// function must not use that store.
	File() (*idem.BoltStore, bool)
}

// CheckWrite rejects a write to the store if ctx belongs to a running transaction whose rollback
// would not undo it. Packages table, fsm and token call it before they read or write anything.
func CheckWrite(ctx context.Context, store idem.Store) error {
	running := rules.RunningTx(ctx)
	if running == nil {
		return nil
	}
	if records, ok := capability.As[TxRecords](store); ok && records.Mark() == running {
		return nil
	}
	return rules.Misuse(fmt.Errorf("%w: the write would survive a rollback of the running transaction: "+
		"use On(tx.Records()) in a file's transaction, and an SQL table in a database's; "+
		"to write outside the transaction on purpose, pass a context from outside its function", idem.ErrInvalidInput))
}
