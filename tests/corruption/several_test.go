package corruption_test

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// tabledStore returns a closed store with a tree, a run of several tables, and two older ones that are half merged into a fourth.
// Each level overwrites and deletes keys of those below.
func tabledStore(t *testing.T) image {
	t.Helper()
	ctx, path, roomy := t.Context(), filepath.Join(hook.MemoryDir(t), "idem.db"), hook.WithJournal(config())
	roomy.SegmentBytes = 8 << 20
	s, err := idem.OpenBoltStore(ctx, path, roomy)
	require.NoError(t, err)
	c := &contents{records: map[idem.Key]idem.Record{}, secret: s.Secret()}
	write := func(to idem.Store, from, n, size int) {
		for i := from; i < from+n; i++ {
			k := key(i)
			old, exists := c.records[k]
			switch {
			case exists && i%5 == 0:
				err = to.Delete(ctx, k, old.Version)
				delete(c.records, k)
			case exists:
				c.records[k], err = to.Swap(ctx, old.Version, record(s, k, size))
			default:
				c.records[k], err = to.Create(ctx, record(s, k, size))
				c.keys = append(c.keys, k)
			}
			require.NoError(t, err)
		}
	}
	for level := range 3 {
		write(s, 800*level, 900, 1800)
		require.NoError(t, hook.WaitForMerge(s))
	}
	more, err := hook.MergeOneStep(s, 1)
	require.NoError(t, err)
	require.True(t, more)
	require.NoError(t, s.Update(ctx, func(tx *idem.Tx) error { write(tx.Records(), 2400, 300, 100); return nil }))
	for rec, err := range s.Scan(ctx, idem.Query{}) { // a transaction's versions are final only after its commit
		require.NoError(t, err)
		c.records[rec.Key] = rec
	}
	require.Empty(t, c.failedKeys(t, s))
	runs := hook.Runs(s)
	require.Len(t, runs, 4)
	require.Greater(t, len(runs[0].Tables), 1)
	require.Greater(t, len(runs[3].Tables), 1)
	require.NotEmpty(t, runs[3].After)
	require.NoError(t, s.Close())
	return image{contents: c, name: "tabled", file: usedPart(readFile(t, path))}
}

// repairablePages returns the pages of the tree, its index, the filters and the tables. Tables take most of the file, so the pages
// are grouped by bucket and kind.
func (l layout) repairablePages() (groups [][]region) {
	for _, bucket := range []string{"idem.records", "idem.expiry", "idem.filters", "idem.runs"} {
		for _, what := range []string{"leaf", "branch"} {
			pages := slices.DeleteFunc(slices.Clone(l), func(r region) bool {
				return r.bucket != bucket || r.what != what || r.from%pageSize != 0 || l.listsBuckets(r.from)
			})
			if len(pages) > 0 {
				groups = append(groups, pages)
			}
		}
	}
	return groups
}

// TestTortureSeveralPages is TestTortureRepair for corruption in many places of a store whose runs have several tables.
func TestTortureSeveralPages(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	m := tabledStore(t)
	groups := m.layout().repairablePages()
	tableLeaves := groups[len(groups)-2]
	torture.Rounds(t, torture.Size(8, 4), func(t *testing.T, random *rand.Rand) {
		ctx, corrupt := t.Context(), m
		corrupt.file = bytes.Clone(m.file)
		for range 2 + random.IntN(10) {
			pages := tableLeaves
			if random.IntN(2) == 0 {
				pages = groups[random.IntN(len(groups))]
			}
			r := pages[random.IntN(len(pages))]
			d := corruption{in: r, offset: r.from}
			if random.IntN(4) == 0 {
				d.offset, d.mask = r.from+random.IntN(r.to-r.from), 1<<random.IntN(8)
				corrupt.file[d.offset] ^= d.mask
			} else {
				clear(corrupt.file[r.from:][:pageSize])
			}
			t.Log(d)
		}
		dir, c := hook.MemoryDir(t), config()
		path := corrupt.write(t, dir)
		idem.Internal.Opening(&c).Visitor = random.IntN(4) > 0 // a service merges in the background, which meets the damage too
		s, err := idem.OpenBoltStore(ctx, path, c)
		require.NoError(t, err)
		defer func() { require.NoError(t, s.Close()) }()
		if random.IntN(2) == 0 {
			require.NoError(t, repair(ctx, s))
		} else {
			require.NoError(t, hook.Repair(ctx, s))
		}
		failed := m.failedKeys(t, s)
		require.NoError(t, s.Close())

		reopened, err := idem.OpenBoltStore(ctx, path, c)
		require.NoError(t, err)
		defer func() { require.NoError(t, reopened.Close()) }()
		report, err := reopened.Check(ctx)
		require.NoError(t, err)
		require.Empty(t, report.Findings)
		require.Equal(t, failed, m.failedKeys(t, reopened))
		require.NoError(t, reopened.Close())
		m.requireNoWorseThanSalvage(t, corrupt.write(t, filepath.Join(dir, "original")), path, failed)
	})
}

// TestCorruptIndexOfOrphanedTree changes a key in the expiry index, which alone names the keys below a lost branch of the tree.
func TestCorruptIndexOfOrphanedTree(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	m, victim := tabledStore(t), key(2650)
	for _, r := range m.layout() {
		switch {
		case r.bucket == "idem.records" && r.what == "branch":
			clear(m.file[r.from:r.to])
		case r.bucket == "idem.expiry" && r.what == "key" && bytes.HasSuffix(m.file[r.from:r.to], []byte(victim.String())):
			m.file[r.to-1] ^= 0x40
		}
	}
	salvaged, _ := salvage(t, m.write(t, hook.MemoryDir(t)))
	require.Contains(t, m.failedKeys(t, salvaged), victim)

	s, err := idem.OpenBoltStore(t.Context(), m.write(t, hook.MemoryDir(t)), config())
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	require.NoError(t, repair(t.Context(), s))
	require.Contains(t, m.failedKeys(t, s), victim)
}

// TestMergeDropsCorruptTable corrupts the part of a table that a merge has already read. The merge must have the file repaired
// before it drops the table, whose outdated pages would otherwise stay allocated and mislead the next survey.
func TestMergeDropsCorruptTable(t *testing.T) {
	t.Parallel()
	m := tabledStore(t)
	for _, r := range m.layout() {
		if r.bucket == "idem.runs" && r.what == "leaf" && slices.Contains(r.keys, key(0).String()) {
			clear(m.file[r.from:r.to])
		}
	}
	c := config()
	idem.Internal.Opening(&c).Visitor = true
	s, err := idem.OpenBoltStore(t.Context(), m.write(t, hook.MemoryDir(t)), c)
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	_, err = hook.MergeOneStep(s, 2)
	require.NoError(t, err)
	report, err := s.Check(t.Context())
	require.NoError(t, err)
	require.Empty(t, report.Findings)
}
