package txn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view"
)

// Inventory implements transfer.Store.
func (m *Manager) Inventory(ctx context.Context) (transfer.Inventory, error) {
	names, err := m.Buckets(ctx)
	if err != nil {
		return transfer.Inventory{}, err
	}
	has := transfer.Inventory{File: true, Lost: format.Losses(m.r.Lost()).Encode(), Buckets: make([]transfer.Bucket, len(names))}
	err = m.look(ctx, func(root pagewalk.Bucket) error {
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

// Import is transfer.Store.Merge. lose records the lost ranges.
func (m *Manager) Import(ctx context.Context, entries transfer.Batch, lose func(context.Context, ...format.LostRange) error) ([]transfer.Found, error) {
	in := &importBatch{r: m.r, Batch: entries, found: make([]transfer.Found, len(entries.Entries))}
	size, err := in.validate()
	if err != nil {
		return nil, err
	}
	if in.DryRun {
		return in.found, m.look(ctx, in.compare)
	}
	if len(in.Lost) > 0 {
		lost, err := format.DecodeLost(in.Lost)
		if err != nil {
			return nil, fmt.Errorf("%w: the lost ranges cannot be decoded", storage.ErrInvalidInput)
		}
		if err := lose(ctx, lost...); err != nil {
			return nil, err
		}
	}
	if m.write == nil {
		return nil, storage.ErrReadOnly
	}
	for err = ErrAgain; errors.Is(err, ErrAgain); {
		err = m.write(ctx, size, in.plan)
	}
	return in.found, err
}

// Entries visits a bucket in key order. Unlike Range, it rejects a nested bucket instead of omitting it.
func (m *Manager) Entries(ctx context.Context, bucket []byte, each func(transfer.Entry) error) error {
	err := m.look(ctx, func(root pagewalk.Bucket) error {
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
	for p, err := range m.newTx().filePairs(string(bucket), nil, nil) {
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

// importBatch is an Import in progress.
type importBatch struct {
	transfer.Batch
	r       *view.Reader
	found   []transfer.Found
	buckets [][]byte // that it reads
}

func (in *importBatch) validate() (size int, err error) {
	in.buckets = slices.Clone(in.Unused)
	for _, e := range in.Entries {
		if err := CheckEntry(e.Bucket, e.Key); err != nil {
			return 0, err
		}
		in.buckets, size = append(in.buckets, e.Bucket), size+len(e.Key)+len(e.Value)
	}
	for _, b := range in.Buckets {
		if err := CheckEntry(b.Name, []byte{0}); err != nil {
			return 0, err
		}
	}
	return size, nil
}

func (in *importBatch) compare(root pagewalk.Bucket) error {
	for _, name := range in.Unused {
		b, err := root.Bucket(name)
		if err != nil {
			return corrupt(err)
		}
		if b.Sequence != 0 {
			return fmt.Errorf("%w: the application appended to bucket %q during the import", storage.ErrConflict, name)
		}
	}
	var b pagewalk.Bucket
	for i, e := range in.Entries {
		var err error
		if i == 0 || !bytes.Equal(e.Bucket, in.Entries[i-1].Bucket) {
			if b, err = root.Bucket(e.Bucket); err != nil {
				return corrupt(err)
			}
		}
		switch it, err := b.Get(e.Key, nil); {
		case err != nil:
			return corrupt(err)
		case it.Key == nil || it.Nested:
			in.found[i] = transfer.Absent
		case bytes.Equal(it.Value, e.Value):
			in.found[i] = transfer.Same
		default:
			in.found[i] = transfer.Different
		}
	}
	return nil
}

func (in *importBatch) plan(b *batch.Batch) error {
	if slices.ContainsFunc(in.buckets, func(name []byte) bool { return b.User.Touch(string(name), nil, nil) }) {
		return ErrAgain
	}
	if err := in.r.ReadBuckets(in.compare); err != nil {
		return err
	}
	var writes []batch.BucketWrite
	for i, e := range in.Entries {
		if in.found[i] == transfer.Absent || in.found[i] == transfer.Different && e.Replace {
			writes = append(writes, batch.BucketWrite{Bucket: string(e.Bucket), Key: e.Key, Value: append([]byte{}, e.Value...)})
		}
	}
	for _, bucket := range in.Buckets {
		writes = append(writes, batch.BucketWrite{Bucket: string(bucket.Name), Sequence: &bucket.Sequence})
	}
	b.User.Add(writes)
	return nil
}
