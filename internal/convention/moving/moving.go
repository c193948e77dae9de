// Package moving names the two records that say where the records of a store are while they move to another one. Package migrate writes
// them; a guard refuses a store that does not have all of its records.
package moving

import "time"

// Scope is that of both.
const Scope = "idem.migrate"

// Their ids.
const (
	Leaving  = "leaving"  // in the old store. This one counts
	Arriving = "arriving" // in the new one, for those who do not know the old one
)

// Their values begin with one of these words: how far the move is. After a space follows what names the new store.
const (
	Before    = "before"    // the old store decides
	Switching = "switching" // it still does, and who knows nothing of the new one must stop
	Moving    = "moving"    // the new one decides, and takes over what is in the old one
	Moved     = "moved"     // the old one is empty
)

const (
	// Notice is how long a guard takes at most to find out that it must stop.
	Notice = 3 * time.Second
	// NoticeEnds is how long after the word Switching was written it counts: whoever wrote it may have died or given up.
	NoticeEnds = time.Minute
)
