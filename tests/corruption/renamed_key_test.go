package corruption_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/tests/internal/hook"
)

// TestFlushReplacesItemWithCorruptKey checks that a write in the journal survives its flush, although corruption has renamed the
// older item in the tree. A flush that overlooks that item leaves its key in the index, where it counts as lost.
func TestFlushReplacesItemWithCorruptKey(t *testing.T) {
	t.Parallel()
	for runs, target := range []string{"tree", "run"} {
		for _, write := range []string{"swap", "delete"} {
			m := supersededTree(t, write, runs*hook.MinSegmentBytes/4)
			for _, k := range m.keys {
				t.Run(fmt.Sprintf("%s/%s/%s", target, write, k.ID), func(t *testing.T) {
					s, err := idem.OpenBoltStore(t.Context(), m.renamed(t, k).write(t, hook.MemoryDir(t)), config())
					require.NoError(t, err)
					defer func() { require.NoError(t, s.Close()) }()
					require.Empty(t, m.failedKeys(t, s))
					info, err := idem.Internal.Engine(s).Info(t.Context())
					require.NoError(t, err)
					require.Equal(t, runs, info.Runs, "the flush has another target")
					report, err := s.Check(t.Context())
					require.NoError(t, err)
					require.Empty(t, report.Findings)
				})
			}
		}
	}
}

// Discarding a key must also remove its entry in the index, or else the key continues to fail.
func TestDiscardItemWithCorruptKey(t *testing.T) {
	t.Parallel()
	m := supersededTree(t, "swap", 0)
	ctx, path := t.Context(), m.write(t, hook.MemoryDir(t))
	s, err := idem.OpenBoltStore(ctx, path, config())
	require.NoError(t, err)
	require.NoError(t, s.Close())
	m.file, m.journal = usedPart(readFile(t, path)), nil

	k := m.keys[1]
	s, err = idem.OpenBoltStore(ctx, m.renamed(t, k).write(t, hook.MemoryDir(t)), config())
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	require.Equal(t, []idem.Key{k}, m.failedKeys(t, s))
	require.NoError(t, s.Discard(ctx, k))
	delete(m.records, k)
	require.Empty(t, m.failedKeys(t, s))
}

// supersededTree returns a killed store whose journal swaps or deletes every key of the tree, and has padding bytes of other records.
func supersededTree(t *testing.T, write string, padding int) image {
	t.Helper()
	ctx, path := t.Context(), filepath.Join(hook.MemoryDir(t), "idem.db")
	s, err := idem.OpenBoltStore(ctx, path, hook.WithJournal(config()))
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	c := &contents{records: map[idem.Key]idem.Record{}, secret: s.Secret()}
	c.keys = []idem.Key{{Scope: "pay", ID: "first0"}, {Scope: "pay", ID: "inner0"}, {Scope: "pay", ID: "last0"}}
	require.NoError(t, s.Update(ctx, func(tx *idem.Tx) error {
		for _, k := range c.keys {
			_, err := tx.Records().Create(ctx, record(s, k, pageSize/8))
			require.NoError(t, err)
		}
		return nil
	}))
	const size = 1024 // a large record would bypass the journal
	for i := range padding / size {
		_, err := s.Create(ctx, record(s, idem.Key{Scope: "padding", ID: fmt.Sprint(i)}, size))
		require.NoError(t, err)
	}
	for _, k := range c.keys {
		old, err := s.Get(ctx, k)
		require.NoError(t, err)
		if write == "delete" {
			err = s.Delete(ctx, k, old.Version)
		} else {
			c.records[k], err = s.Swap(ctx, old.Version, record(s, k, 1))
		}
		require.NoError(t, err)
	}
	return image{c, write, usedPart(readFile(t, path)), readFile(t, path+".journal"), nil}
}

// renamed flips the last bit of a key in the tree, which keeps the keys in order.
func (m image) renamed(t *testing.T, k idem.Key) image {
	t.Helper()
	for _, r := range m.layout() {
		if r.bucket == "idem.records" && r.what == "key" && bytes.Equal(m.file[r.from:r.to], []byte(k.String())) {
			return corruption{in: r, offset: r.to - 1, mask: 1}.apply(m)
		}
	}
	t.Fatalf("the tree lacks %s", k)
	return m
}
