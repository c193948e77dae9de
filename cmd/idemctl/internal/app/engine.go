package app

import (
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/wal"
)

// CountedKeys bounds the keys whose replays a process counts between two saves. It is here for
// reports, which may not import the engine.
const CountedKeys = format.CountedKeys

// JournalPath returns the path of a store's journal, which need not exist.
func JournalPath(store string) string {
	path, _ := wal.Find(store)
	return path
}
