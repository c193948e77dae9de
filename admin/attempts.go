package admin

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

const (
	// listedAttempts bounds the attempts that one answer lists.
	listedAttempts = 100
	// maxClaims bounds the memory that is spent on keys that others have claimed.
	maxClaims = 4096
)

// Attempts are the attempts whose outcome is open.
type Attempts struct {
	// InProgress is how many run now, List the oldest 100 of them.
	InProgress int      `json:"in_progress"`
	List       []Record `json:"attempts"`
	// Interrupted is nil until the service has looked through its records once.
	Interrupted *Interrupted `json:"interrupted"`
}

// claims are the keys of attempts that run in other processes and work on the store through the API.
type claims struct {
	mu   sync.Mutex
	keys map[idem.Key]struct{}
}

// note follows the record that was written for a key.
func (c *claims) note(key idem.Key, rec *idem.Record) {
	if rec.State != idem.Processing || kind.Passive(rec.BuiltinKind()) {
		c.drop(key)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.keys == nil {
		c.keys = make(map[idem.Key]struct{})
	}
	if len(c.keys) < maxClaims {
		c.keys[key] = struct{}{}
	}
}

// drop forgets a key that no attempt has any more.
func (c *claims) drop(key idem.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.keys, key)
}

func (c *claims) all() []idem.Key {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys := make([]idem.Key, 0, len(c.keys))
	for key := range c.keys {
		keys = append(keys, key)
	}
	return keys
}

// attempts lists what runs now. It reads the records of these keys only, so that it can be asked every second whatever the
// size of the store.
func (h *Handler) attempts(r *http.Request) (any, error) {
	running := h.running(r.Context())
	a := Attempts{InProgress: len(running), List: []Record{}, Interrupted: h.survey.latest()}
	judge := h.judge()
	for _, rec := range running[:min(len(running), listedAttempts)] {
		if now, err := h.guard.Store().Get(r.Context(), rec.Key); err == nil && now.Owner == rec.Owner {
			rec = now // with the lease as it was last renewed
		}
		f := judge.Look(r.Context(), rec, nil)
		a.List = append(a.List, Internal.NewRecord(&f))
	}
	return a, nil
}

// running returns the records of the attempts that run now, the oldest first.
func (h *Handler) running(ctx context.Context) []idem.Record {
	records := h.guard.Running()
	for _, key := range h.claims.all() {
		rec, err := h.guard.Store().Get(ctx, key)
		if err != nil || rec.State != idem.Processing || !idem.Running(h.guard.Store(), rec) {
			h.claims.drop(key) // its process has died
			continue
		}
		rec.Value = nil
		records = append(records, rec)
	}
	slices.SortFunc(records, func(a, b idem.Record) int { return a.StartedAt.Compare(b.StartedAt) })
	return records
}
