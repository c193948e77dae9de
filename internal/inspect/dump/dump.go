// Package dump reads the records and buckets of a store so that they are consistent. A record without the writes of its
// transaction would lose them, and the writes without the record would be made twice.
package dump

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/stores/capability"
)

// Read visits the records, then the entries, then the buckets, all consistent with each other. It
// reads a temporary snapshot, and calls release as soon as it no longer needs the store.
// If no snapshot can be made, it reads the store itself and fails if a bucket changes meanwhile.
func Read(ctx context.Context, s idem.Store, release func(), each func(transfer.Frame) error) error {
	frozen, err := Freeze(ctx, s)
	if errors.Is(err, idem.ErrLocked) { // another process holds the file, and changes it too often
		return err
	}
	if err != nil {
		return readLive(ctx, s, err, each)
	}
	defer func() { _, _ = frozen.Close(), os.Remove(frozen.Path()) }() // Windows removes only a closed file
	release()
	if err := records(ctx, frozen, each); err != nil {
		return err
	}
	return Files{frozen}.buckets(ctx, each)
}

// Freeze returns an open snapshot of a file store. Its file is already removed where the system allows that.
func Freeze(ctx context.Context, s idem.Store) (*idem.BoltStore, error) {
	if capability.Migrating(s) {
		return nil, errors.New("the store is being migrated")
	}
	f, err := os.CreateTemp("", "idem-export-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	err = Files{s}.each(ctx, func(file *idem.BoltStore) error {
		made, err := file.Snapshot(ctx)
		if err != nil {
			return err
		}
		_, err = io.Copy(f, made)
		return errors.Join(err, made.Close())
	})
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	return idem.OpenBoltStore(ctx, f.Name(), idem.BoltConfig{ReadOnly: true, CacheBytes: -1})
}

func readLive(ctx context.Context, s idem.Store, noSnapshot error, each func(transfer.Frame) error) error {
	digest := func(each func(transfer.Frame) error) ([]byte, error) {
		sum := sha256.New()
		err := Files{s}.buckets(ctx, func(f transfer.Frame) error { return errors.Join(json.NewEncoder(sum).Encode(f), each(f)) })
		return sum.Sum(nil), err
	}
	before, err := digest(func(transfer.Frame) error { return nil })
	if err != nil {
		return err
	}
	if err := records(ctx, s, each); err != nil {
		return err
	}
	after, err := digest(each)
	if err == nil && !bytes.Equal(before, after) {
		err = fmt.Errorf("a bucket changed during the export, and no snapshot could be made: %w", noSnapshot)
	}
	return err
}

func records(ctx context.Context, s idem.Store, each func(transfer.Frame) error) error {
	for rec, err := range s.Scan(ctx, idem.Query{}) {
		if err != nil && rec.Key == (idem.Key{}) {
			return err
		}
		r := transfer.Record{
			Key: []byte(rec.Key.String()), Replays: rec.Replays, LastReplayAt: rec.LastReplayAt,
			Mismatches: rec.Mismatches, DistinctMismatches: rec.DistinctMismatches,
		}
		if err == nil {
			rec.ExpiresAt = cmp.Or(rec.GraceUntil, rec.ExpiresAt) // the stored form has no grace period
			if r.Stored, err = idem.MarshalRecord(rec); err != nil {
				return err
			}
		}
		if err := each(transfer.Frame{Record: &r}); err != nil {
			return err
		}
	}
	return nil
}

// Record returns what the store's scan yielded.
func Record(r *transfer.Record) (idem.Record, error) {
	scope, id, _ := strings.Cut(string(r.Key), "/")
	key := idem.Key{Scope: scope, ID: id}
	if r.Stored == nil {
		return idem.Record{Key: key}, idem.ErrCorrupt
	}
	rec, err := idem.UnmarshalRecord(key, r.Stored)
	rec.Key, rec.Replays, rec.LastReplayAt, rec.Mismatches, rec.DistinctMismatches = key, r.Replays, r.LastReplayAt, r.Mismatches, r.DistinctMismatches
	return rec, err
}
