package dump

import (
	"context"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/stores/capability"
)

// Files is the transfer.Store of any store in this process. It has no file, one, or up to two during a migration.
type Files struct{ Store idem.Store }

func (f Files) each(ctx context.Context, use func(*idem.BoltStore) error) (err error) {
	for _, s := range capability.All[idem.Store](f.Store) {
		switch s := s.(type) {
		case *idem.BoltStore:
			err = use(s)
		case *idem.TransientStore:
			err = s.Use(ctx, use)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Inventory implements transfer.Store.
func (f Files) Inventory(ctx context.Context) (all transfer.Inventory, err error) {
	err = f.each(ctx, func(s *idem.BoltStore) error {
		one, err := idem.Internal.Engine(s).Inventory(ctx)
		all.File, all.Buckets, all.Lost = !capability.Migrating(f.Store), append(all.Buckets, one.Buckets...), append(all.Lost, one.Lost...)
		return err
	})
	return all, err
}

// Merge implements transfer.Store.
func (f Files) Merge(ctx context.Context, b transfer.Batch) (found []transfer.Found, err error) {
	if !capability.Migrating(f.Store) {
		err = f.each(ctx, func(s *idem.BoltStore) (err error) {
			found, err = idem.Internal.Engine(s).Merge(ctx, b)
			return err
		})
	}
	if found == nil && err == nil {
		err = fmt.Errorf("%w: only a file store that is not being migrated accepts buckets and lost ranges", errors.ErrUnsupported)
	}
	return found, err
}

// buckets visits all entries, then all buckets.
func (f Files) buckets(ctx context.Context, each func(transfer.Frame) error) error {
	visited := false
	return f.each(ctx, func(s *idem.BoltStore) error {
		has, err := idem.Internal.Engine(s).Inventory(ctx)
		if err != nil || len(has.Buckets) == 0 {
			return err
		}
		if visited {
			return errors.New("both files of the migration have buckets")
		}
		visited = true
		for _, b := range has.Buckets {
			if err := idem.Internal.Engine(s).Entries(ctx, b.Name, func(e transfer.Entry) error { return each(transfer.Frame{Entry: &e}) }); err != nil {
				return fmt.Errorf("bucket %q: %w", b.Name, err)
			}
		}
		for _, b := range has.Buckets {
			if err := each(transfer.Frame{Bucket: &b}); err != nil {
				return err
			}
		}
		return nil
	})
}
