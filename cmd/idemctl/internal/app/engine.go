package app

import (
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
)

// What reports must know about the engine, which they may not import.
const (
	// NearSizeLimit is the warning of a file that a 32-bit process can hardly grow any further.
	NearSizeLimit = storage.NearSizeLimit
	// CountedKeys bounds the keys whose replays a process counts between two saves.
	CountedKeys = format.CountedKeys
)

// JournalPath returns the path of a store's journal, which need not exist.
func JournalPath(store string) string {
	path, _ := wal.Find(store)
	return path
}
