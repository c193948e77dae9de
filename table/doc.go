// Package table keeps rows of one Go type under a business number, once each: an
// insert that is repeated gets the row that is there, an update that has seen an old
// version is refused and gets the current one.
//
//	orders, err := table.New[Order](store, "orders",
//		table.WithUnique("receipt", func(o Order) string { return o.Receipt }))
//	...
//	row, err := orders.Insert(ctx, order.Number, order) // row.Existing: it was there
//	row, err = orders.Update(ctx, order.Number, row.Version, changed)
//
// # When to use it
//
// Use it for what must exist once and is changed by several callers: orders,
// invoices, accounts, settings. If the work is to be done once, not the row, use
// [idem.Do]. For a state that may change only in declared ways use package fsm. For
// many rows that are read by anything but their numbers use buckets of your own in
// an [idem.DoTx], or a database: there are no other indexes, and no joins.
//
// With the context of a running DoTx or inbox handler, a write returns [idem.ErrInvalidInput]
// unless the table is on that transaction's tx.Records(). An SQL transaction has none, so keep
// the rows in an SQL table there.
//
// # What a call finds
//
//   - Insert: no row: it is added. A row of that id: that one, with Existing set,
//     whatever its value. Another row with the same value in the unique column: a
//     *[DuplicateError] that has it;
//   - Update and Delete: the row at the version that was given: done. At another:
//     a *[ConflictError] that has the current row. Read its value, decide anew, and
//     call again with its version. No row: [idem.ErrNotFound].
//
// # The unique column
//
// On a *[idem.BoltStore], and on tx.Records(), a change and the index of the column
// are one commit. On other stores they are several writes, in an order that never
// lets two rows have one value, whoever dies between them; unique.go explains it. A
// caller who dies in the middle makes the next one for that row or value wait for
// one or two seconds.
//
// A column may be added to a table that has rows. The first Insert, Update, Import or GetBy
// indexes them, and other such calls wait. The indexing continues if their contexts end, until the
// store is closed, and a rollback does not undo it. It skips a row whose decoding fails or panics.
// Rows that already share a value keep it and can be updated. GetBy for that value, and a write
// that gives it to another row, fail with [ErrDuplicate] and name them. For a large table,
// call GetBy once at startup.
//
// A table without the column, or with another one, makes the next process that has it index the
// rows again. While processes with and without the column run side by side, as in a rolling
// deployment, a row that the latter write is covered only from its next Update. To cover all of
// them, run "idemctl purge idem.table/SCOPE" afterwards, and restart one process. Also do that after
// you import an export that predates the column.
//
// # What is stored
//
// A row is a record of kind "table" and state Completed, with the value
//
//	{"version":2718281828459045,"value":{…}}
//
// and in the middle of a change also "pending", a random token; without a version it
// is no row yet. A value of the unique column is a record of kind "table.unique" in
// the scope that ends in ":unique:" and the column's name, under the SHA-256 of the
// value:
//
//	{"row":"o-1042","token":"9f2c41d077ab03e1"}
//
// Its field "also" lists further rows that had the value before the column was added. A record
// of kind "idem.table" under idem.table/SCOPE marks that the existing rows are indexed:
//
//	{"column":"receipt"}
//
// # Costs
//
// A Table reads the marker once, so keep it instead of making one per call. Apart from the
// indexing, reads and repeated inserts write nothing. Other calls cost one synced write; with
// a unique column one commit on a *idem.BoltStore, and on other stores two for a
// Delete and for an Update that leaves the column alone, three for an Insert, and up
// to four for an Update that changes it.
//
// # After a crash
//
// A call is done or not, and a repeat of it finds out. Index records that mean
// nothing any more may stay until the value is used again or they expire.
//
// # After a lost answer
//
// On a server and during a migration, a write can take effect although its answer is lost.
// The call then resends the write, and returns its true result. It keeps trying for 30
// seconds, or twice the store's session timeout if that is longer. If its context ends, it
// tries once more, for at most a second.
//
// The outcome stays unknown if the store does not answer by then, or if the row has meanwhile
// been deleted or written 42 times. Update then returns an error marked with [idem.Unknown],
// so that an enclosing [idem.Do] does not change the row again. Insert and Delete are safe to
// repeat, and leave their errors unmarked.
//
// # Changing a row's type
//
// Update replaces the whole value, so an older program erases the fields that it does not
// know. Deploy a new field to every writer before any of them sets it.
//
// # Limits
//
// A row is kept until it is deleted, unless [WithRetention] makes it expire.
// A value is at most 16 MiB less 1 KiB of JSON. Purging index records by hand frees their
// values although rows have them.
package table
