package corruption_test

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// TestTortureTwice corrupts a store, uses it, and corrupts it again. Whatever the first corruption has left in the file, no key may
// get an outdated or deleted record back, or become new.
func TestTortureTwice(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	killed, closed := usedStore(t)
	torture.Rounds(t, torture.Size(300, 40), func(t *testing.T, random *rand.Rand) {
		watch(t)
		m := []image{killed, closed}[random.IntN(2)]
		c, l := *m.contents, m.layout()
		c.records, m.file = maps.Clone(c.records), bytes.Clone(m.file)
		groups := l.repairablePages()
		zeroOne(t, m.file, groups[random.IntN(len(groups))], random)
		if random.IntN(3) > 0 { // no repair rewrites the application's bucket, so none can free its pages
			zeroOne(t, m.file, l.pagesOf(userBucket), random)
		}
		path := m.write(t, hook.MemoryDir(t))
		c.useCorrupted(t, path, random)

		file := readFile(t, path)
		l, share := image{file: usedPart(file)}.layout(), 1+random.IntN(4)
		for _, r := range l.pagesOf([]string{"idem.records", "idem.runs"}[random.IntN(2)]) {
			if !l.listsBuckets(r.from) && random.IntN(4) < share {
				clear(file[r.from:r.to])
			}
		}
		if random.IntN(2) == 0 {
			clear(file[(2+random.IntN(len(usedPart(file))/pageSize-2))*pageSize:][:pageSize])
		}
		require.NoError(t, os.WriteFile(path, file, 0o600))
		salvaged, _ := salvage(t, path)
		c.failedKeys(t, salvaged)
		s, err := idem.OpenBoltStore(t.Context(), path, config())
		if requireDetected(t, "open", err); err == nil {
			defer func() { _ = s.Close() }() // a corrupt store may fail to write
			c.failedKeys(t, s)
			requireDetected(t, "repair", repair(t.Context(), s))
			c.failedKeys(t, s)
		}
	})
}

// pagesOf returns the branches and leaves of a top-level bucket that are not inline.
func (l layout) pagesOf(bucket string) []region {
	return slices.DeleteFunc(slices.Clone(l), func(r region) bool {
		return r.bucket != bucket || r.what != "leaf" && r.what != "branch" || r.from%pageSize != 0
	})
}

func zeroOne(t *testing.T, file []byte, pages []region, random *rand.Rand) {
	t.Helper()
	r := pages[random.IntN(len(pages))]
	clear(file[r.from:][:pageSize])
	t.Log(corruption{in: r, offset: r.from})
}

// useCorrupted may repair a store, and then rewrites and deletes the keys that it can. A record keeps its size and expiry, so that its
// outdated page resembles the current one.
func (c *contents) useCorrupted(t *testing.T, path string, random *rand.Rand) {
	t.Helper()
	ctx, opening := t.Context(), config()
	idem.Internal.Opening(&opening).Visitor = random.IntN(2) == 0 // writes to the tree, where a service writes runs
	s, err := idem.OpenBoltStore(ctx, path, opening)
	require.NoError(t, err)
	if random.IntN(4) > 0 { // else a write meets the corruption
		require.NoError(t, hook.Repair(ctx, s))
	}
	failed, deleted := c.failedKeys(t, s), random.IntN(3)
	for _, k := range without(c.keys, failed) {
		rec, exists := c.records[k]
		switch {
		case !exists:
			continue
		case random.IntN(8) < deleted:
			if err = s.Delete(ctx, k, rec.Version); err == nil {
				delete(c.records, k)
			}
		default:
			if rec, err = s.Swap(ctx, rec.Version, rec); err == nil {
				c.records[k] = rec
			}
		}
		requireDetected(t, "write", err)
	}
	if random.IntN(2) == 0 {
		requireDetected(t, "compact", repair(ctx, s))
	}
	c.failedKeys(t, s)
	require.NoError(t, s.Close())
}
