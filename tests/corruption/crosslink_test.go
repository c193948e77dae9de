package corruption_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// pointer is a page number in a branch or in the list of tables.
type pointer struct {
	corruption
	page  int
	first string // key of that page
}

func (l layout) pointers(file []byte) (all []pointer) {
	for _, r := range l {
		at := r.from
		if r.what == "branch element" {
			at += 8
		} else if r.what != "bucket header" || u64(file[at:]) == 0 {
			continue
		}
		page := u64(file[at:])
		e := file[page*pageSize+16:]
		position := e
		if u16(file[page*pageSize+8:]) != 1 {
			position = e[4:]
		}
		all = append(all, pointer{corruption{r, at, 0xff, false}, page, string(e[u32(position):][:u32(position[4:])])})
	}
	return all
}

// alignedStore returns a store whose tree, runs and notes have several leaves and start with the same key. Each level overwrites
// every stride-th key, so with a stride of 1 their leaves differ only in versions.
func alignedStore(t *testing.T, stride int) image {
	t.Helper()
	ctx, path := t.Context(), hook.MemoryDir(t)+"/idem.db"
	s, err := idem.OpenBoltStore(ctx, path, hook.WithJournal(config()))
	require.NoError(t, err)
	c := &contents{records: map[idem.Key]idem.Record{}, secret: s.Secret()}
	for i := range 80 {
		c.keys = append(c.keys, idem.Key{Scope: "pay", ID: fmt.Sprintf("%04d.", i)})
	}
	rec := record(s, idem.Key{}, pageSize/32)
	put := func(to idem.Store, stride int) error {
		for i := 0; i < len(c.keys); i += stride {
			rec.Key = c.keys[i]
			if old, ok := c.records[rec.Key]; ok {
				c.records[rec.Key], err = to.Swap(ctx, old.Version, rec)
			} else {
				c.records[rec.Key], err = to.Create(ctx, rec)
			}
			require.NoError(t, err)
		}
		return nil
	}
	for _, n := range []int{1, stride} {
		require.NoError(t, put(s, n))
		require.NoError(t, hook.WaitForMerge(s))
	}
	require.NoError(t, s.Update(ctx, func(tx *idem.Tx) error { return put(tx.Records(), 3) }))
	for _, k := range c.keys {
		c.records[k], err = s.Get(ctx, k) // a transaction assigns versions when it commits
		require.NoError(t, err)
		c.version = max(c.version, c.records[k].Version)
		s.RecordEvent(idem.Event{Kind: idem.EventReplayed, Key: k})
	}
	require.NoError(t, s.Close())
	return image{c, fmt.Sprint("stride", stride), usedPart(readFile(t, path)), nil, nil}
}

// TestCrossLinks redirects every pointer to every other live page with the same first key, and a table's root pointer to the
// root of every bucket. The first store is also tested under -short, because no other test notices
// if dropping a table frees a leaf that it does not own.
func TestCrossLinks(t *testing.T) {
	t.Parallel()
	killed, closed := usedStore(t)
	twins := alignedStore(t, 1)
	for _, m := range []image{killed, twins, closed, alignedStore(t, 2)}[:torture.Size(4, 1)] {
		l, pairs := m.layout(), 0
		all := l.pointers(m.file)
		for _, from := range all {
			for _, to := range all {
				roots := m.name == killed.name && from.in.what == "bucket header" && to.in.what == from.in.what
				if from.first != to.first && !roots || from.page == to.page || from.in.bucket == "root" { // the seal covers the root
					continue
				}
				pairs++
				linked := m
				linked.file = bytes.Clone(m.file)
				binary.NativeEndian.PutUint64(linked.file[from.offset:], uint64(to.page))
				run := func(name string, check func(*testing.T, image, layout, corruption, string)) {
					t.Run(fmt.Sprintf("%s/%s %s,%d to %s,%d/%s", m.name, from.in.bucket, from.in.what, from.page, to.in.bucket, to.page, name), func(t *testing.T) {
						check(t, m, l, from.corruption, linked.write(t, hook.MemoryDir(t)))
					})
				}
				run("answers", checkAnswers)
				run("repair", checkRepair)
				if m.name == twins.name { // nothing shows which table owns a page, so its keys may fail
					run("salvage", checkSalvagedAnswers)
				} else {
					run("salvage", checkSalvage)
				}
			}
		}
		require.NotZero(t, pairs, m.name)
	}
}

func checkSalvagedAnswers(t *testing.T, m image, _ layout, _ corruption, path string) {
	s, _ := salvage(t, path)
	m.failedKeys(t, s)
}

// Without a seal, a bucket that opening writes to can lead to a leaf of records. No write may free that leaf.
func TestOpeningSparesForeignLeaf(t *testing.T) {
	t.Parallel()
	killed, _ := usedStore(t)
	m := killed.unsealed(t)
	l := m.layout()
	leaf := l[slices.IndexFunc(l, func(r region) bool { return r.bucket == "idem.runs" && r.what == "leaf" && len(r.keys) > 1 })]
	for _, name := range []string{"idem.meta.copy", "idem.tables.copy", "idem.expiry"} {
		header := l[slices.IndexFunc(l, func(r region) bool {
			return r.what == "bucket header" && bytes.HasSuffix(m.file[:r.from], []byte(name))
		})]
		linked := m
		linked.file = bytes.Clone(m.file)
		binary.NativeEndian.PutUint64(linked.file[header.from:], uint64(leaf.from/pageSize))
		checkRepair(t, m, l, corruption{in: header, offset: header.from, mask: 0xff}, linked.write(t, hook.MemoryDir(t)))
	}
}
