package result

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/retry"
)

// This file keeps a value that is too large for its record in records of its own.
//
// The chunks are written while the value is made, by the attempt that makes it, under
// keys with the attempt's version: one that lost its key cannot mix its own in. The
// record of the key is written last and refers to them by that number. A chunk that no
// record refers to is left over from a crash, or its record was deleted: SweepChunks removes
// it.

// ChunkSize is the size of a chunk: small enough to hold one per writer in memory, large
// enough that their syncs cost less than the writing.
const ChunkSize = 256 << 10

// Chunks names the chunks of one value.
type Chunks struct {
	// Kind is that of the chunks' records, and their scope: so they are found without
	// reading the records of keys.
	Kind string
	// Key is the record that the value belongs to, Version the number of its attempt.
	Key     idem.Key
	Version uint64
}

// chunk names the n-th chunk. No key that a person chooses looks like it.
func (v Chunks) chunk(n int) idem.Key {
	return idem.Key{Scope: v.Kind, ID: fmt.Sprintf("%s%06d", v.prefix(), n)}
}

// prefix is what the ids of all chunks of the value begin with.
func (v Chunks) prefix() string { return fmt.Sprintf("%s%d%s", keyPrefix(v.Key), v.Version, mark) }

// keyPrefix is what the ids of all chunks of a key begin with.
func keyPrefix(key idem.Key) string { return kind.PartTag(key.String()) }

const mark = kind.PartMark

// ParseChunkKey says which chunk a key names: that of the attempt with this version, the n-th
// from 0. It reports false for another key.
func ParseChunkKey(key idem.Key) (version uint64, n int, ok bool) {
	parts := strings.Split(key.ID, mark)
	if len(parts) != 4 || parts[0] != "" {
		return 0, 0, false
	}
	version, err := strconv.ParseUint(parts[2], 10, 64)
	if err != nil {
		return 0, 0, false
	}
	n, err = strconv.Atoi(parts[3])
	return version, n, err == nil
}

func (v Chunks) query() idem.Query {
	return idem.Query{Prefix: idem.Key{Scope: v.Kind, ID: v.prefix()}.String()}
}

// scan omits the entries that stand for a file store's lost ranges. A value written since the loss is whole, and a lost chunk is
// noticed as missing.
func scan(ctx context.Context, store idem.Store, q idem.Query) iter.Seq2[idem.Record, error] {
	return func(yield func(idem.Record, error) bool) {
		for rec, err := range store.Scan(ctx, q) {
			if (err == nil || !strings.HasSuffix(rec.Key.ID, "\x00")) && !yield(rec, err) {
				return
			}
		}
	}
}

// Count returns how many chunks there are.
func (v Chunks) Count(ctx context.Context, store idem.Store) (n int, err error) {
	q := v.query()
	q.OmitValues = true
	for _, err := range scan(ctx, store, q) {
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

// ErrChunkMissing is the error of Read in the place of a chunk that is not there although a
// later one is.
var ErrChunkMissing = errors.New("a part of the value is missing")

// Read yields the chunks in order, page by page and past the store's cache. That the
// last ones are missing is seen only by who knows how many there are.
func (v Chunks) Read(ctx context.Context, store idem.Store) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		next := 0
		for rec, err := range scan(ctx, store, v.query()) {
			if _, n, _ := ParseChunkKey(rec.Key); err == nil && n != next {
				err = ErrChunkMissing
			}
			if !yield(rec.Value, err) || err != nil {
				return
			}
			next++
		}
	}
}

// ChunkWriter takes in a value. It holds at most one chunk in memory. A value that cannot be
// stored is no error of who makes it: Finish says so.
type ChunkWriter struct {
	store    idem.Store
	value    Chunks
	limit    int64
	keep     time.Duration
	length   int64
	buf      []byte
	versions []uint64 // of the chunks written
	failed   bool
	err      error // of the store
}

// NewChunkWriter returns a writer for a value of at most limit bytes, whose chunks expire
// after keep: later than the record that will refer to them.
func NewChunkWriter(store idem.Store, value Chunks, limit int64, keep time.Duration) *ChunkWriter {
	return &ChunkWriter{store: store, value: value, limit: limit, keep: keep}
}

// Version is what the record has to hold to refer to the value.
func (w *ChunkWriter) Version() uint64 { return w.value.Version }

// Add takes in the next bytes.
func (w *ChunkWriter) Add(p []byte) {
	w.length += int64(len(p))
	if w.length > w.limit {
		w.Discard()
	}
	for len(p) > 0 && !w.failed {
		n := min(len(p), ChunkSize-len(w.buf))
		w.buf, p = append(w.buf, p[:n]...), p[n:]
		if len(w.buf) == ChunkSize {
			w.flush()
		}
	}
}

func (w *ChunkWriter) flush() {
	now := idem.StoreNow(w.store)
	rec, err := CreatePart(context.Background(), w.store, idem.Record{
		Key: w.value.chunk(len(w.versions)), State: idem.Completed, Kind: w.value.Kind, Attempt: 1,
		CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(w.keep + retry.WaitOf(w.store).Longest()), Value: w.buf,
		Note: w.value.Key.String(), // for SweepChunks
	})
	if err != nil {
		w.err = err
		w.Discard()
		return
	}
	w.buf, w.versions = w.buf[:0], append(w.versions, rec.Version)
}

// CreatePart stores a chunk, or another record that accompanies finished work, and retries during an outage.
func CreatePart(ctx context.Context, store idem.Store, chunk idem.Record) (idem.Record, error) {
	ctx, cancel := retry.WaitOf(store).Context(ctx, nil)
	defer cancel()
	backoff := retry.Backoff{Server: retry.OnServer(store)}
	for {
		stored, err := store.Create(ctx, chunk)
		if errors.Is(err, idem.ErrConflict) && backoff.Unconfirmed() && bytes.Equal(stored.Value, chunk.Value) {
			return stored, nil
		}
		if !backoff.Again(ctx, err) {
			return stored, err
		}
	}
}

// Finish writes the rest and returns how many chunks there are, or false if the value
// is not kept: it is over the limit, or the store has failed. It may be called again.
func (w *ChunkWriter) Finish() (n int, ok bool) {
	if len(w.buf) > 0 && !w.failed {
		w.flush()
	}
	return len(w.versions), !w.failed
}

// Err returns the error of the store for which the value is not kept, or nil.
func (w *ChunkWriter) Err() error { return w.err }

// Discard removes what was written, as far as that can be done now, and takes nothing
// more.
func (w *ChunkWriter) Discard() {
	ctx, cancel := context.WithTimeout(context.Background(), retry.LimitFor(retry.SessionTimeout(w.store)))
	defer cancel()
	for n, version := range w.versions {
		if err := w.store.Delete(ctx, w.value.chunk(n), version); err != nil && !errors.Is(err, idem.ErrNotFound) {
			break // Sweep removes the rest
		}
	}
	w.buf, w.versions, w.failed = nil, nil, true
}
