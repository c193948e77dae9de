package corruption_test

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

// paddingBytes is a size of which three records make a run, and eighteen fill a table.
const paddingBytes = 60_000

// change gives n keys a value of that size, or deletes them if it is 0.
type change struct{ from, n, size int }

func (ch change) keys(yield func([]byte) bool) {
	for i := ch.from; i < ch.from+ch.n; i++ {
		if !yield([]byte(key(i).String())) {
			return
		}
	}
}

// afterBatch makes the changes that corruption does not prevent in one batch, and returns the contents that the store must then have.
func (c *contents) afterBatch(t *testing.T, s *idem.BoltStore, changes ...change) *contents {
	t.Helper()
	ctx, batch, next := t.Context(), idem.Internal.Engine(s).NewBatch(0), *c
	next.keys, next.records = slices.Clone(c.keys), maps.Clone(c.records)
	to := idem.Internal.Batched(s, batch, new(rules.ChunkProgress))
	for _, ch := range changes {
		batch.Load(ctx, ch.keys)
		for i := ch.from; i < ch.from+ch.n; i++ {
			var rec idem.Record
			var err error
			switch old, exists := c.records[key(i)]; {
			case ch.size == 0:
				err = to.Delete(ctx, key(i), old.Version)
			case exists:
				if rec, err = to.Get(ctx, key(i)); err == nil {
					require.Equal(t, old.Version, rec.Version, "the batch has read an outdated record")
					rec, err = to.Swap(ctx, old.Version, record(s, key(i), ch.size))
				}
			default:
				rec, err = to.Create(ctx, record(s, key(i), ch.size))
			}
			requireDetected(t, "write", err)
			if err == nil {
				next.note(key(i), rec)
			}
		}
	}
	err := batch.Commit()
	requireDetected(t, "commit", err)
	if err != nil {
		return c
	}
	return &next
}

// note adds a write, or a deletion if rec is zero.
func (c *contents) note(k idem.Key, rec idem.Record) {
	if !slices.Contains(c.keys, k) {
		c.keys = append(c.keys, k)
	}
	c.records[k], c.version = rec, max(c.version, rec.Version)
	if rec.Version == 0 {
		delete(c.records, k)
	}
}

// importedStore returns a store that only batches have written, so it has never had a journal. Each batch overwrites and deletes keys
// of the earlier ones, and the last commit has written two tables.
func importedStore(t *testing.T) image {
	t.Helper()
	path, visitor := filepath.Join(hook.MemoryDir(t), "idem.db"), config()
	idem.Internal.Opening(&visitor).Visitor = true
	s, err := idem.OpenBoltStore(t.Context(), path, visitor)
	require.NoError(t, err)
	c := &contents{records: map[idem.Key]idem.Record{}, secret: s.Secret()}
	c = c.afterBatch(t, s, change{0, 70, 120}, change{70, 3, paddingBytes})
	c = c.afterBatch(t, s, change{200, 40, 130}, change{20, 5, 130}, change{25, 3, 0})
	c = c.afterBatch(t, s, change{100, 30, 140}, change{130, 20, paddingBytes},
		change{0, 10, 140}, change{10, 4, 0}, change{23, 3, 140}, change{20, 1, 0}, change{200, 3, 140}, change{203, 2, 0})
	require.Len(t, c.keys, 163)
	require.Len(t, c.records, 154)
	require.Len(t, hook.Runs(s), 2)
	require.Len(t, hook.Runs(s)[0].Tables, 2)
	require.NoError(t, s.Close())
	return image{c, "imported", usedPart(readFile(t, path)), nil, nil}
}

// outsidePadding keeps the inner pages of large values from taking most of the samples.
func outsidePadding(d corruption) bool {
	return d.in.what != "value" || d.mask != 0 || d.offset+pageSize > d.in.to
}

// TestTortureBatches checks that a batch changes a corrupt store completely or not at all, and brings back no outdated record.
func TestTortureBatches(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	paddings := []int{paddingBytes, paddingBytes, format.DirectBytes} // the last sends the batch to the tree
	sweep(t, func(t *testing.T, m image, _ layout, d corruption, path string) {
		want := m.contents
		for _, writes := range []bool{true, false} {
			c := d.config(t)
			idem.Internal.Opening(&c).Visitor, c.ReadOnly = writes, !writes
			s, err := idem.OpenBoltStore(t.Context(), path, c)
			requireDetected(t, "open", err)
			if err != nil {
				return
			}
			if writes {
				want = want.afterBatch(t, s,
					change{1000, 4, paddings[d.offset%len(paddings)]}, change{5, 25, 170}, change{210, 8, 170}, change{100, 3, 0}, change{220, 3, 0})
			}
			_, err = s.Get(t.Context(), key(0))
			if errors.Is(err, idem.ErrPoisoned) {
				require.True(t, writes && d.unreadable, "only a commit that copies a value from a bad sector may poison the store: %v", err)
			} else {
				want.failedKeys(t, s)
			}
			_ = s.Close() // a corrupt store may fail to write
		}
	})
}
