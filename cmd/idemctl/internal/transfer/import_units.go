package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/result"
)

// unit is the plan for a record that has parts, or that holds a unique value which another row needs.
type unit struct {
	fate    fate     // of the owner
	values  []string // key prefixes of its chunks
	waiting []*unit  // rows that can be imported only if this one is, which frees their unique value
}

// units are those of an export, by name. Only planning adds to them, under mu.
type units struct {
	mu       sync.Mutex
	byName   map[string]*unit
	roles    records.Role      // of the parts
	reserved map[idem.Key]fate // unique entries that were not simply added
}

func (us *units) named(name string) *unit {
	if us.byName == nil {
		us.byName, us.reserved = make(map[string]*unit), make(map[idem.Key]fate)
	}
	if us.byName[name] == nil {
		us.byName[name] = &unit{fate: fateOrphaned}
	}
	return us.byName[name]
}

// of returns nil for a record that stands alone.
func (us *units) of(rec *idem.Record) *unit {
	if us.roles == 0 {
		return nil
	}
	return us.byName[records.UnitOf(rec)]
}

func (us *units) note(rec *idem.Record) {
	r, name := records.PartOf(rec)
	if r == records.RoleOwner {
		return
	}
	us.roles |= r
	u := us.named(name)
	if _, value, ok := result.ChunkOwner(rec.Key); ok && !slices.Contains(u.values, value) {
		u.values = append(u.values, value)
	}
}

func (l *loader) replaces() bool { return l.onConflict == conflictReplace }

// planUnits decides the fate of every unit.
func (l *loader) planUnits(ctx context.Context) error {
	us := &l.src.units
	if us.roles == 0 {
		return nil
	}
	if err := l.pass(ctx, "compared", &tally{}, records.RoleUnique, us.findHolder); err != nil {
		return err
	}
	err := l.pass(ctx, "compared", &tally{}, records.RoleOwner, func(ctx context.Context, s idem.Store, rec idem.Record) (_ fate, err error) {
		if u := us.of(&rec); u != nil {
			u.fate, err = look(ctx, s, rec, l.replaces())
		}
		return fatePresent, err
	})
	for _, u := range us.byName {
		if !u.fate.stored() {
			u.skipWaiting()
		}
	}
	return err
}

func (u *unit) skipWaiting() {
	for _, w := range u.waiting {
		if w.fate.stored() {
			w.fate = fateSkipped
			w.skipWaiting()
		}
	}
}

// holder returns the store's record under the key of a unique entry, and the unit of the other row that holds the value, if any.
func holder(ctx context.Context, s idem.Store, entry *idem.Record) (there idem.Record, name string, err error) {
	if there, err = s.Get(ctx, entry.Key); err == nil && records.UnitOf(&there) != records.UnitOf(entry) {
		name = records.UnitOf(&there)
		if row, ok := records.RowOf(&there); ok {
			_, err = s.Get(ctx, row)
		}
	}
	if errors.Is(err, idem.ErrNotFound) {
		return there, "", nil
	}
	return there, name, err
}

func (us *units) findHolder(ctx context.Context, s idem.Store, entry idem.Record) (fate, error) {
	_, name, err := holder(ctx, s, &entry)
	if name != "" && !expired(s, entry) {
		us.mu.Lock()
		defer us.mu.Unlock()
		other := us.named(name)
		other.waiting = append(other.waiting, us.of(&entry))
	}
	return fatePresent, err
}

// predict returns what writeRecords does with a record.
func (l *loader) predict(ctx context.Context, s idem.Store, rec idem.Record) (fate, error) {
	u, r := l.src.units.of(&rec), records.RoleOf(&rec)
	switch {
	case u == nil:
	case r == records.RoleOwner, !u.fate.stored():
		return u.fate, nil
	case r == records.RoleChunk && u.fate.written() && !expired(s, rec):
		return fateAdded, nil
	}
	return look(ctx, s, rec, l.replaces() || r == records.RoleUnique)
}

// reserve writes a unique entry. putPart counts it.
func (l *loader) reserve(ctx context.Context, s idem.Store, entry idem.Record) (fate, error) {
	us := &l.src.units
	u := us.of(&entry)
	if u == nil || !u.fate.stored() {
		return fateSkipped, nil
	}
	f, err := put(ctx, s, entry, false)
	if err == nil && f == fateSkipped {
		f, err = fateReplaced, us.takeOver(ctx, s, entry)
	}
	if err == nil && f != fateAdded {
		us.mu.Lock()
		defer us.mu.Unlock()
		us.reserved[entry.Key] = f
	}
	return f, err
}

func (us *units) takeOver(ctx context.Context, s idem.Store, entry idem.Record) error {
	there, name, err := holder(ctx, s, &entry)
	if err != nil {
		return err
	}
	if other := us.byName[name]; name != "" && (other == nil || !other.fate.stored()) {
		return valueTaken(&entry)
	}
	_, err = s.Swap(ctx, there.Version, entry)
	return err
}

func valueTaken(entry *idem.Record) error {
	row, _ := records.RowOf(entry)
	return fmt.Errorf("the unique value of row %q changed hands during the import: check the table for a duplicate", row.String())
}

func (l *loader) putOwner(ctx context.Context, s idem.Store, rec idem.Record) (fate, error) {
	u := l.src.units.of(&rec)
	if u == nil {
		return put(ctx, s, rec, l.replaces())
	}
	if u.fate.written() {
		if err := l.clearChunks(ctx, s, rec, u.values); err != nil {
			return undecided, err
		}
		f, err := put(ctx, s, rec, l.replaces())
		if err != nil {
			return undecided, err
		}
		u.fate = f
	}
	return u.fate, nil
}

// clearChunks deletes the chunks that an imported record would mistake for its own, because two stores issue the same versions.
func (l *loader) clearChunks(ctx context.Context, s idem.Store, owner idem.Record, values []string) error {
	var stale []idem.Record
	for _, prefix := range values {
		for chunk, err := range s.Scan(ctx, idem.Query{Prefix: prefix, OmitValues: true}) {
			if err == nil {
				stale = append(stale, chunk)
			} else if chunk.Key == (idem.Key{}) {
				return err
			}
		}
	}
	if len(stale) == 0 {
		return nil
	}
	if f, err := look(ctx, s, owner, l.replaces()); err != nil || !f.written() { // the key may have been claimed since planning
		return err
	}
	for _, chunk := range stale {
		if err := s.Delete(ctx, chunk.Key, chunk.Version); err != nil && !errors.Is(err, idem.ErrNotFound) {
			return err
		}
	}
	return nil
}

// putPart writes a chunk, or confirms that no row took a unique entry over before its own row arrived.
func (l *loader) putPart(ctx context.Context, s idem.Store, rec idem.Record) (fate, error) {
	switch u := l.src.units.of(&rec); {
	case u == nil:
		return fateOrphaned, nil
	case !u.fate.stored():
		return u.fate, nil
	case records.RoleOf(&rec) == records.RoleChunk:
		return put(ctx, s, rec, l.replaces())
	}
	f, ok := l.src.units.reserved[rec.Key]
	if !ok {
		f = fateAdded
	}
	_, name, err := holder(ctx, s, &rec)
	if err == nil && name != "" && f.written() {
		err = valueTaken(&rec)
	}
	return f, err
}
