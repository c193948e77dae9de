package ui

import (
	"context"
	"slices"
	"strconv"

	"github.com/idembolt/idem/admin"
)

// retriedEvent is the present state of an event that an operator has requeued.
type retriedEvent struct {
	eventLink
	ID    string
	Event *admin.OutboxEvent // nil if it has left the outbox
}

// lastWaiting returns the number of the last waiting event, or 0. An event that is requeued
// afterwards gets a higher one, so that it can be found without reading the backlog. The step doubles
// until it passes the end, and is then halved.
func lastWaiting(ctx context.Context, o admin.Outboxes, bucket string) (last uint64, err error) {
	for step, growing := uint64(1), true; step > 0 && last+step > last; {
		after := strconv.FormatUint(last+step-1, 10)
		p, err := o.OutboxEvents(ctx, admin.OutboxQuery{Bucket: bucket, After: after, Limit: 1})
		if err != nil {
			return 0, err
		}
		if len(p.Events) > 0 {
			last = p.Events[0].Number
		}
		if growing = growing && len(p.Events) > 0; growing {
			step *= 2
		} else {
			step /= 2
		}
	}
	return last, nil
}

// findRetried looks among the events that wait after a number, and then among the parked ones. That
// is the order in which the relay moves an event, so it cannot be missed.
func (h *Handler) findRetried(ctx context.Context, o admin.Outboxes, bucket, id, after string) (*retriedEvent, error) {
	for _, q := range []admin.OutboxQuery{{Bucket: bucket, After: after}, {Bucket: bucket, Parked: true, ID: id}} {
		for more := true; more; more = q.After != "" {
			p, err := o.OutboxEvents(ctx, q)
			if err != nil {
				return nil, err
			}
			if i := slices.IndexFunc(p.Events, func(e admin.OutboxEvent) bool { return e.ID != nil && *e.ID == id }); i >= 0 {
				h.concealEvents(p.Events)
				return &retriedEvent{eventLink{bucket, q.Parked}, id, &p.Events[i]}, nil
			}
			q.After = p.Next
		}
	}
	return &retriedEvent{ID: id}, nil
}
