package kinds

import (
	"cmp"
	"slices"
	"time"

	"github.com/idembolt/idem/admin"
)

// This file decides which parked events idemctl and the web UI requeue when asked for all, and in which order.

// RequeuePlan collects a listing of parked events. The listing is ordered by id, so it must be complete before the first event is requeued.
type RequeuePlan struct{ events []event }

type event struct {
	id       string
	number   uint64
	parkedAt time.Time // zero if the event is unreadable
}

// Add records a listed event.
func (p *RequeuePlan) Add(listed admin.OutboxEvent) {
	if listed.ID == nil {
		return
	}
	e := event{id: *listed.ID, number: listed.Number}
	if listed.ParkedAt != nil {
		e.parkedAt = *listed.ParkedAt
	}
	p.events = append(p.events, e)
}

// IDs returns the ids to requeue, by ascending number. Each appears once, because one retry moves all events that share an id.
//
// The listing lasted from began to ended, in store time. Events parked in that interval are omitted, because the listing may have
// missed their predecessors. A time after ended comes from a clock that has since been set back, so that event is included.
func (p *RequeuePlan) IDs(began, ended time.Time) []string {
	slices.SortFunc(p.events, func(a, b event) int { return cmp.Compare(a.number, b.number) })
	var ids []string
	seen := make(map[string]bool)
	for _, e := range p.events {
		parkedMeanwhile := e.parkedAt.After(began) && !e.parkedAt.After(ended)
		if parkedMeanwhile || seen[e.id] {
			continue
		}
		seen[e.id] = true
		ids = append(ids, e.id)
	}
	return ids
}
