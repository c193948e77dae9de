package idem

import (
	"context"

	"github.com/idembolt/idem/internal/engine"
)

// commitSharer is a file store, which can write several records in one commit. A type that embeds
// one may override its writes, so isBareFile must hold too.
type commitSharer interface {
	// putAll stores each record that replaces its Version, which is 0 for a new key. One without a
	// State deletes that version. Those from index later on are stored only if all earlier ones are.
	// After a nil error, a record's Version is the new one, or 0 if the write was not made.
	putAll(ctx context.Context, records []Record, later int) error
}

func (s *BoltStore) putAll(ctx context.Context, records []Record, later int) error {
	ops := make(opList, 0, len(records))
	if err := s.collect(ctx, &ops, records); err != nil {
		return err
	}
	sets := []engine.Set{{Ops: ops, Later: later, More: hasClaim(records)}}
	if err := s.db.ApplyAll(ctx, sets); err != nil {
		return s.err(err)
	}
	setVersions(records, sets[0].Versions)
	return nil
}

// collect appends the operations of putAll to ops.
func (s *BoltStore) collect(ctx context.Context, ops *opList, records []Record) (err error) {
	for i := 0; i < len(records) && err == nil; i++ {
		rec := &records[i]
		switch version := rec.Version; {
		case rec.State == 0:
			err = s.remove(ctx, ops, rec.Key, version)
		case version == 0:
			_, err = s.put(ctx, ops, rec, engine.Absent(), false)
		default:
			_, err = s.put(ctx, ops, rec, engine.At(version), false)
			rec.Version = version // in case the write is repeated
		}
	}
	return err
}

// hasClaim reports whether an outcome will follow one of the records.
func hasClaim(records []Record) bool {
	return records[len(records)-1].State == Processing // claims come last
}

func setVersions(records []Record, versions []uint64) {
	for i, version := range versions {
		records[i].Version = version
	}
}

// opList is an applier that only collects the operations.
type opList []engine.Op

// Apply appends op to the list, and writes nothing.
func (l *opList) Apply(_ context.Context, op engine.Op) (uint64, []byte, error) {
	*l = append(*l, op)
	return 0, nil, nil
}
