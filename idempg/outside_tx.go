package idempg

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/idembolt/idem"
)

// outsideTx warns once when package table, fsm or token writes with the context of a running
// transaction. Those packages can join a file's transaction, but here they use another connection.
type outsideTx struct {
	once sync.Once
	log  slog.Handler // nil disables the warning
}

// runningTx is in the context of a transaction's function, with the *outsideTx as its key.
type runningTx struct {
	ended atomic.Bool
	// kinds maps each idem.Key that was read to its kind. A deletion names only the key, but a
	// table reads the row first, so the warning needs no additional statement.
	kinds sync.Map
}

// enter marks ctx as the context of a transaction's function, until leave is called.
func (o *outsideTx) enter(ctx context.Context) (_ context.Context, leave func()) {
	if o.log == nil {
		return ctx, func() {}
	}
	tx := new(runningTx)
	return context.WithValue(ctx, o, tx), func() { tx.ended.Store(true) }
}

func (o *outsideTx) running(ctx context.Context) (*runningTx, bool) {
	tx, ok := ctx.Value(o).(*runningTx)
	return tx, ok && !tx.ended.Load()
}

func (o *outsideTx) onRead(ctx context.Context, rec *idem.Record) {
	if tx, ok := o.running(ctx); ok && joinsFileTx(rec) {
		tx.kinds.Store(rec.Key, rec.Kind)
	}
}

func (o *outsideTx) onWrite(ctx context.Context, rec *idem.Record) {
	if _, ok := o.running(ctx); ok && joinsFileTx(rec) {
		o.warn(ctx, rec.Kind, rec.Key.Scope)
	}
}

func (o *outsideTx) onDelete(ctx context.Context, key idem.Key) {
	tx, ok := o.running(ctx)
	if !ok {
		return
	}
	if kind, ok := tx.kinds.Load(key); ok {
		o.warn(ctx, kind.(string), key.Scope)
	}
}

func (o *outsideTx) warn(ctx context.Context, kind, scope string) {
	const message = "idempg: this write is outside the running transaction and survives its rollback: " +
		"keep the data in an SQL table, and change it through the pgx.Tx"
	o.once.Do(func() { slog.New(o.log).WarnContext(ctx, message, "package", kind, "scope", scope) })
}

// joinsFileTx reports whether the record's package can join a file's transaction. The names of
// the kinds are a stored format.
func joinsFileTx(rec *idem.Record) bool {
	kind := rec.BuiltinKind()
	return kind == "table" || kind == "fsm" || kind == "token"
}
