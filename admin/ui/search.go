package ui

import (
	"cmp"
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

// searchTime is how long a page searches before it shows what it has found.
const searchTime = 2 * time.Second

// searcher is a store that searches by itself, such as an admin.Client.
type searcher interface {
	Search(ctx context.Context, q idem.Query, f admin.Filter, limit int) (admin.Part, error)
}

// search calls see with what it finds, up to limit records at a time, until that returns false or searchTime is over. It
// returns where to go on, or "" if there is no more.
func (h *Handler) search(ctx context.Context, q idem.Query, f admin.Filter, limit int, see func(*admin.Part) bool) (string, error) {
	s, ok := h.guard.Store().(searcher)
	if !ok {
		s = ownStore{h.guard.Store(), h.judge()}
	}
	for end := time.Now().Add(searchTime); ; {
		part, err := s.Search(ctx, q, f, limit)
		if err != nil {
			return "", err
		}
		if !see(&part) || part.Next == "" || time.Now().After(end) {
			return part.Next, nil
		}
		q.After = part.Next
	}
}

// walkPage is how many records walk holds at a time.
const walkPage = 1000

// walk calls see for the records that match f, without their values, until see returns false or about limit has passed.
// It returns where to continue, or "" if there are no more.
func (h *Handler) walk(ctx context.Context, f filter, limit time.Duration, see func(*admin.Found) bool) (next string, err error) {
	now, stoppedAt := idem.StoreNow(h.guard.Store()), ""
	for end := time.Now().Add(limit); ; f.After = next {
		next, err = h.search(ctx, f.query(), f.only(), walkPage, func(part *admin.Part) bool {
			for i := range part.Found {
				if found := &part.Found[i]; f.selects(found, now) && !see(found) {
					stoppedAt = found.Key.String()
					return false
				}
			}
			return true
		})
		if err != nil || stoppedAt != "" || next == "" || time.Now().After(end) {
			return cmp.Or(stoppedAt, next), err
		}
	}
}

// ownStore is the store of this process.
type ownStore struct {
	idem.Store
	judge admin.Judge
}

// Search implements searcher.
func (s ownStore) Search(ctx context.Context, q idem.Query, f admin.Filter, limit int) (admin.Part, error) {
	return admin.Search(ctx, s.Store, s.judge, q, f, limit)
}

func (h *Handler) judge() admin.Judge { return admin.NewJudge(h.guard.Store(), false) }
