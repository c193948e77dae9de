package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/transfer"
)

// Inventory implements transfer.Store.
func (db *DB) Inventory(ctx context.Context) (transfer.Inventory, error) {
	names, err := db.Buckets(ctx)
	if err != nil {
		return transfer.Inventory{}, err
	}
	has := transfer.Inventory{File: true, Lost: format.Losses(db.Lost()).Encode(), Buckets: make([]transfer.Bucket, len(names))}
	err = db.look(ctx, func(root pagewalk.Bucket) error {
		for i, name := range names {
			b, err := root.Bucket([]byte(name))
			if err != nil {
				return corrupt(err)
			}
			has.Buckets[i] = transfer.Bucket{Name: []byte(name), Sequence: b.Sequence}
		}
		return nil
	})
	return has, err
}

// Entries implements transfer.File. Unlike Range, it rejects a nested bucket instead of omitting it.
func (db *DB) Entries(ctx context.Context, bucket []byte, each func(transfer.Entry) error) error {
	err := db.look(ctx, func(root pagewalk.Bucket) error {
		b, err := root.Bucket(bucket)
		if err != nil {
			return corrupt(err)
		}
		return b.ForEach(func(key, value []byte) error {
			if value == nil {
				return fmt.Errorf("%q is a nested bucket, which only a snapshot can copy", key)
			}
			return nil
		})
	})
	if err != nil {
		return err
	}
	for p, err := range db.newTx().filePairs(string(bucket), nil, nil) {
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if err := each(transfer.Entry{Bucket: bucket, Key: p.Key, Value: p.Value}); err != nil {
			return err
		}
	}
	return nil
}

// CheckEntry returns ErrInvalidInput for a bucket name or key that a transaction could not write.
func CheckEntry(bucket, key []byte) error { return new(Tx).check(string(bucket), key, true) }

// Merge implements transfer.Store.
func (db *DB) Merge(ctx context.Context, in transfer.Batch) ([]transfer.Found, error) {
	m := &importBatch{Batch: in, found: make([]transfer.Found, len(in.Entries))}
	size, err := m.validate()
	if err != nil {
		return nil, err
	}
	if in.DryRun {
		return m.found, db.look(ctx, m.compare)
	}
	if len(in.Lost) > 0 {
		lost, err := format.DecodeLost(in.Lost)
		if err != nil {
			return nil, fmt.Errorf("%w: the lost ranges cannot be decoded", storage.ErrInvalidInput)
		}
		if err := db.Lose(ctx, lost...); err != nil {
			return nil, err
		}
	}
	for err = ErrAgain; errors.Is(err, ErrAgain); {
		err = db.write(ctx, &write{size: size, direct: true, plan: m.plan})
	}
	return m.found, err
}

// importBatch is a Merge in progress.
type importBatch struct {
	transfer.Batch
	found   []transfer.Found
	buckets [][]byte // that it reads
}

func (m *importBatch) validate() (size int, err error) {
	m.buckets = slices.Clone(m.Unused)
	for _, e := range m.Entries {
		if err := CheckEntry(e.Bucket, e.Key); err != nil {
			return 0, err
		}
		m.buckets, size = append(m.buckets, e.Bucket), size+len(e.Key)+len(e.Value)
	}
	for _, b := range m.Buckets {
		if err := CheckEntry(b.Name, []byte{0}); err != nil {
			return 0, err
		}
	}
	return size, nil
}

func (m *importBatch) compare(root pagewalk.Bucket) error {
	for _, name := range m.Unused {
		b, err := root.Bucket(name)
		if err != nil {
			return corrupt(err)
		}
		if b.Sequence != 0 {
			return fmt.Errorf("%w: the application appended to bucket %q during the import", storage.ErrConflict, name)
		}
	}
	for i, e := range m.Entries {
		m.found[i] = transfer.Absent
		err := pairs(root, string(e.Bucket), e.Key, e.Key, func(_, value []byte) bool {
			if m.found[i] = transfer.Different; bytes.Equal(value, e.Value) {
				m.found[i] = transfer.Same
			}
			return false
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *importBatch) plan(b *batch) error {
	if slices.ContainsFunc(m.buckets, func(name []byte) bool { return b.user.written[bucketKey{string(name), ""}] }) {
		return ErrAgain
	}
	if err := b.db.file.Read(m.compare); err != nil {
		return err
	}
	var writes []userWrite
	for i, e := range m.Entries {
		if m.found[i] == transfer.Absent || m.found[i] == transfer.Different && e.Replace {
			writes = append(writes, userWrite{bucket: string(e.Bucket), key: e.Key, value: append([]byte{}, e.Value...)})
		}
	}
	for _, bucket := range m.Buckets {
		writes = append(writes, userWrite{bucket: string(bucket.Name), sequence: &bucket.Sequence})
	}
	b.user.add(writes)
	return nil
}
