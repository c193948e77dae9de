package idem

import (
	"context"
	"time"

	"github.com/idembolt/idem/internal/kind"
	"github.com/idembolt/idem/internal/platform/procid"
	"github.com/idembolt/idem/internal/platform/sleep"
)

// survivors returns the processes on this machine that are left of an interrupted command. They may still do its work, so its key is
// neither released nor run again. Processes that were just killed get a second to end.
func survivors(ctx context.Context, rec *Record) procid.Workers {
	if rec.BuiltinKind() != kind.Run || rec.Resume {
		return nil
	}
	mark := procid.Mark(rec.Owner, rec.Key.String())
	for began := time.Now(); ; {
		found := procid.Marked(mark)
		if len(found) == 0 || time.Since(began) > time.Second || !sleep.For(ctx, 100*time.Millisecond) {
			return found
		}
	}
}
