//go:build !unix

package job

import "time"

// stampOf returns the zero stamp. Without a change time, an edit that restores the modification
// time would go unnoticed.
func stampOf(string, time.Time) stamp { return stamp{} }
