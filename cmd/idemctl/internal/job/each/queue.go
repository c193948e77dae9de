package each

import (
	"context"

	"github.com/idembolt/idem/internal/schedule"
)

// readAhead starts to read a list. signalled ends with a signal.
func readAhead(signalled context.Context, v *invocation) *schedule.Queue[task] {
	from := schedule.Source[task]{Ahead: 1024}
	var kept int64 // by keepFile
	switch {
	case v.list.file != nil:
		kept = v.list.count()
		from.Size = &kept
	case wantsProgress(v.app):
		from.Ahead = 1 << 17 // to find the end of a pipe early
	case v.flags.keepsListed():
		from.Ahead = keepAhead
	}
	from.Items = func(yield func(task, error) bool) {
		for it, err := range judged(v) {
			if err != nil {
				yield(task{}, v.reject(signalled, err))
				return
			}
			if it.number > kept { // all of a pipe, and what was appended to a file
				it.keep(v.ledger)
			}
			if !yield(task{item: it}, nil) {
				return
			}
		}
	}
	return schedule.ReadAhead(from, signalled)
}
