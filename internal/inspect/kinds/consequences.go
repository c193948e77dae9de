package kinds

import (
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

// Rollback states what older copies of records do to data and to half-done work.
const Rollback = "Used tokens can work again, and table rows, their versions and state machines go back to their earlier state.\n" +
	"An operation that was unfinished then repeats the steps that it has finished since."

// RollsBack reports whether Rollback applies to a record.
func RollsBack(rec *idem.Record) bool {
	return len(rec.Steps) > 0 || slices.Contains([]string{kind.Token, kind.Table, kind.TableUnique, kind.FSM}, rec.BuiltinKind())
}

// Deletion collects what deleting some records means. The zero value has no records.
type Deletion struct {
	// Keys reports whether some record is an idempotency key. The caller describes those, because
	// their next call depends on their period and their steps.
	Keys bool
	// Data has one sentence for each other kind, in the order in which the kinds were added.
	Data []string
}

// Add includes a record.
func (d *Deletion) Add(rec *idem.Record) {
	name := rec.BuiltinKind()
	if kind.IsKey(name) {
		d.Keys = true
		return
	}
	text := afterDeletion(name)
	if !slices.Contains(d.Data, text) {
		d.Data = append(d.Data, text)
	}
}

// afterDeletion states what follows from deleting a record that is not an idempotency key.
func afterDeletion(builtinKind string) string {
	switch builtinKind {
	case kind.Table:
		return "A table row is data: no retry brings it back."
	case kind.TableUnique:
		return "Without its unique entry, the value of a row can be inserted twice."
	case kind.FSM:
		return "A state machine is data: it loses its state and can start again."
	case kind.Token:
		return "A deleted token is rejected as unknown, even if it was never used."
	case kind.Lock:
		return "A deleted lock is free, even if its holder is still working."
	case kind.Debounce:
		return "A deleted debounce record lets the next call through."
	case kind.Intent:
		return "Without its intent, a request gets a new key and may take effect twice."
	}
	if kind.IsPart(builtinKind) {
		return "Without one of its chunks, a stored result cannot be replayed."
	}
	return "The store's own records are data: no retry brings them back."
}
