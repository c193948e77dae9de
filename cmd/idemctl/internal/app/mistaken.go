package app

import (
	"path/filepath"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/wal"
)

// RejectJournal fails with the exit code if the path of the store names a journal instead.
func RejectJournal(path string, code int) error {
	err := boltfile.RejectJournal(path)
	if err == nil {
		return nil
	}
	store, named := wal.StoreOf(path)
	if !named {
		store = "STORE"
	}
	return &ExitError{Code: code, Err: err, Try: FlagHint("--db", store)}
}

// rejectJournalName is RejectJournal for commands that then open the store, which detects a renamed journal. It reads no file
// for an ordinary name.
func rejectJournalName(path string, code int) error {
	if _, named := wal.StoreOf(path); !named {
		return nil
	}
	return RejectJournal(path, code)
}

// MayBeStore reports whether an argument has the name or the content of a store's file.
func MayBeStore(arg string) bool { return filepath.Ext(arg) == ".db" || boltfile.HasHeader(arg) }

// MisplacedStore returns the call that was probably meant if a stray argument names a store, or "".
func MisplacedStore(command, arg string) string {
	if !MayBeStore(arg) {
		return ""
	}
	return command + " " + FlagHint("--db", arg)
}
