package migrate

import (
	"context"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

// Owner returns the identity under which this process claims keys, in the store that decides. See idem.Liveness.
func (s *Store) Owner() string { return s.decider().Owner() }

// Alive asks the store in which the owner has claimed its keys. See idem.Liveness.
func (s *Store) Alive(owner string) bool {
	if family(owner) != family(s.to.Owner()) {
		return s.from.Alive(owner)
	}
	return s.to.Alive(owner) || s.related() && s.from.Alive(owner)
}

// OwnerContext is that of the store in which the owner claims keys. See idem.OwnerContext.
func (s *Store) OwnerContext(owner string) context.Context {
	if family(owner) == family(s.to.Owner()) {
		if alive := s.to.OwnerContext(owner); alive.Err() == nil || !s.related() {
			return alive
		}
	}
	return s.from.OwnerContext(owner)
}

// related reports whether both stores name owners alike, as two of PostgreSQL do. Each takes those of the other for dead.
func (s *Store) related() bool { return family(s.from.Owner()) == family(s.to.Owner()) }

// outlast returns when all functions have ended that began under an owner of the old store and that the new one, asked alone, would take
// for interrupted.
func (s *Store) outlast(ctx context.Context) error {
	for s.related() {
		running := false
		for rec, err := range s.to.Scan(ctx, idem.Query{OmitValues: true}) {
			if err != nil {
				return err
			}
			if rec.State == idem.Processing && idem.Running(s, rec) && !idem.Running(s.to.Store, rec) {
				running = true
				break
			}
		}
		if !running {
			return nil
		}
		if !retry.Sleep(ctx, time.Second) {
			return ctx.Err()
		}
	}
	return nil
}

// family is what the names of owners begin with that one kind of store gives, such as "pg" of "pg:17" and "pg-lease:17".
func family(owner string) string {
	if end := strings.IndexAny(owner, ":-"); end >= 0 {
		return owner[:end]
	}
	return owner
}
