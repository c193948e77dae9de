package report

import (
	"context"
	"fmt"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/human"
)

const (
	// backlogSample is how many events are read to estimate the size of a backlog.
	backlogSample = 16
	// eventOverhead is about what a stored event takes in addition to its payload.
	eventOverhead = 150
)

// backlog is the outbox whose waiting and parked events take the most space.
type backlog struct {
	admin.OutboxStats
	bytes int64 // an estimate
}

func largestBacklog(ctx context.Context, store admin.Outboxes, all []admin.OutboxStats) (largest backlog) {
	for _, o := range all {
		if o.Waiting+o.Parked == 0 {
			continue
		}
		sample, err := store.OutboxEvents(ctx, admin.OutboxQuery{Bucket: o.Bucket, Parked: o.Parked > o.Waiting, Limit: backlogSample})
		if err != nil || len(sample.Events) == 0 {
			continue // the general advice still applies
		}
		var bytes int64
		for _, e := range sample.Events {
			bytes += eventOverhead + int64(e.PayloadBytes)*4/3 // in base64
		}
		bytes = bytes / int64(len(sample.Events)) * int64(o.Waiting+o.Parked)
		if bytes > largest.bytes {
			largest = backlog{o, bytes}
		}
	}
	return largest
}

// withBacklog puts a large backlog first in advice about space, because neither a purge nor a
// shorter retention removes events.
func (s *statistics) withBacklog(a *app.App, given advice) advice {
	b := s.backlog
	if b.bytes <= s.info.UsedBytes/8 { // in half-filled pages, that is a quarter of the store
		return given
	}
	where, flag := outboxPlace(b.Bucket)
	given.why += fmt.Sprintf(" Unpublished events take much of the store: %s waiting and %s parked%s.",
		human.Count(int64(b.Waiting)), human.Count(int64(b.Parked)), where)
	fix := "Events do not expire, so run the relay and check its log. "
	if b.Parked > b.Waiting {
		fix, flag = "Events do not expire, so retry or drop the parked ones. ", " --parked"+flag
	}
	given.fix = fix + given.fix
	given.commands = append([]string{a.Hint("outbox ls" + flag)}, given.commands...)
	return given
}
