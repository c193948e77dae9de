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
	for i := range records {
		if records[i].State == 0 {
			if err := s.remove(ctx, &ops, records[i].Key, records[i].Version); err != nil {
				return err
			}
			continue
		}
		condition := engine.Absent()
		if version := records[i].Version; version != 0 {
			condition = engine.At(version)
		}
		if _, err := s.put(ctx, &ops, &records[i], condition, false); err != nil {
			return err
		}
	}
	versions, err := s.db.ApplyAll(ctx, ops, later)
	for i, version := range versions {
		records[i].Version = version
	}
	return s.err(err)
}

// opList is an applier that only collects the operations.
type opList []engine.Op

// Apply appends op to the list, and writes nothing.
func (l *opList) Apply(_ context.Context, op engine.Op) (uint64, []byte, error) {
	*l = append(*l, op)
	return 0, nil, nil
}

func (t *TransientStore) putAll(ctx context.Context, records []Record, later int) error {
	datedBy := t.last.Load()
	return t.call(ctx, access{}, func(s *BoltStore) error {
		for i := range records {
			if err := t.prepare(s, datedBy, &records[i]); err != nil {
				return err
			}
		}
		return s.putAll(ctx, records, later)
	})
}
