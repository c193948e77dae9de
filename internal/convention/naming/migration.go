package naming

import "time"

// This file names the two records that specify where the records of a store are while they move to another one. Package migrate writes
// them; a guard refuses a store that does not have all of its records.

// MigrationScope is the scope of both records.
const MigrationScope = "idem.migrate"

// Their ids.
const (
	LeavingID  = "leaving"  // in the old store. This one counts
	ArrivingID = "arriving" // in the new one, for those who do not know the old one
)

// Their values begin with one of these words: how far the move is. After a space follows what names the new store.
const (
	PhaseBefore    = "before"    // the old store decides
	PhaseSwitching = "switching" // it still does, and who knows nothing of the new one must stop
	PhaseMoving    = "moving"    // the new one decides, and takes over what is in the old one
	PhaseMoved     = "moved"     // the old one is empty
)

const (
	// MigrationNotice is how long a guard takes at most to find out that it must stop.
	MigrationNotice = 3 * time.Second
	// MigrationNoticeEnds is how long after PhaseSwitching was written it counts: whoever wrote it may have died or given up.
	MigrationNoticeEnds = time.Minute
)
