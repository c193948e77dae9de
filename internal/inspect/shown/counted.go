package shown

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/format"
)

// CountsAllKeys reports whether a file has so few records that a process can count the replays of
// all of them. See idem.Record.Replays.
func CountsAllKeys(info *idem.BoltInfo) bool { return info.Records <= format.CountedKeys }
