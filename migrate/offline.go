package migrate

import (
	"bytes"
	"context"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/stores/capability"
)

// Offline moves all records while the service is stopped, as Move, Switch and Copy do. Unlike Move it accepts a store that an inbox
// uses, or an outbox without events, so the next release must use the new store's transactions.
// Call it again if it fails. progress is as for Copy.
func Offline(ctx context.Context, from, to idem.Store, progress func(done, all int64)) error {
	s, err := newStore(ctx, from, to, true)
	if err != nil {
		return err
	}
	if err := s.Switch(ctx); err != nil {
		return err
	}
	return s.Copy(ctx, progress)
}

// checkTransactions rejects an old store whose program needs transactions. After the switch that program could run neither on a
// Store, which has none, nor on the old store.
func (s *Store) checkTransactions(ctx context.Context) error {
	old := s.from.Store
	if err := s.withoutRows(ctx, old); err != nil || s.offline {
		return err
	}
	_, file := capability.As[*idem.BoltStore](old)
	_, sharedFile := capability.As[*idem.TransientStore](old)
	if !file && !sharedFile && !retry.OnServer(old) {
		return nil // no inbox works on it
	}
	for rec, err := range old.Scan(ctx, idem.Query{Prefix: "inbox:", OmitValues: true}) {
		if err != nil {
			return err
		}
		if rec.Kind == "inbox" {
			return fmt.Errorf("%w during a migration, and %q needs them: stop the service, call migrate.Offline, "+
				"then start a release that uses the new store's inbox (see docs/moving.md)", idem.ErrNoTransactions, rec.Key.Scope)
		}
	}
	return nil
}

// withoutRows refuses a file that transactions have written rows to.
func (s *Store) withoutRows(ctx context.Context, store idem.Store) error {
	if transient, ok := capability.As[*idem.TransientStore](store); ok {
		return transient.Use(ctx, func(file *idem.BoltStore) error { return s.withoutRows(ctx, file) })
	}
	file, ok := capability.As[*idem.BoltStore](store)
	if !ok {
		return nil
	}
	buckets, err := file.Buckets(ctx)
	if err != nil {
		return err
	}
	return file.View(ctx, func(tx *idem.Tx) error {
		for _, name := range buckets {
			for row, err := range tx.Bucket(name).Range(nil, nil) {
				if err != nil {
					return err
				}
				if s.offline && isRelayState(name, row) {
					continue
				}
				return fmt.Errorf("%s has rows in the bucket %q, which commit together with records: "+
					"publish its events, or copy and delete its rows, as docs/moving.md describes", file.Path(), name)
			}
		}
		return nil
	})
}

// isRelayState reports whether a row is what a relay leaves once it has published every event. The
// checksum field distinguishes it from an application's row of the same name.
func isRelayState(bucket string, row idem.Pair) bool {
	return naming.IsRelayState(bucket, row.Key) && bytes.Contains(row.Value, []byte(`"idem.crc"`))
}
