package corruption_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/outbox"
	"github.com/idembolt/idem/tests/internal/hook"
)

// salvage returns the salvaged store, which must be sound, and checks that the original is unchanged.
func salvage(t *testing.T, path string) (*idem.BoltStore, recovery.Salvaged) {
	t.Helper()
	before := readFile(t, path)
	report, err := recovery.SalvageThrough(t.Context(), path, path+".new", func(f pagewalk.File) pagewalk.File { return badDisk{f} })
	require.NoError(t, err)
	require.True(t, bytes.Equal(before, readFile(t, path)), "the original has changed")
	s, err := idem.OpenBoltStore(t.Context(), path+".new", config())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	checked, err := s.Check(t.Context())
	require.NoError(t, err)
	require.Empty(t, checked.Findings)
	return s, report
}

func accept(t *testing.T, s *idem.BoltStore, report recovery.Salvaged) {
	t.Helper()
	name, err := idem.ParseKey(report.Accept)
	require.NoError(t, err)
	require.NoError(t, s.Discard(t.Context(), name))
}

// hit returns the keys in the leaves and batches that the corruption touches.
func (l layout) hit(d corruption) map[string]bool {
	end, keys := d.offset+1, make(map[string]bool)
	if d.mask == 0 {
		end = d.offset + pageSize
	}
	for _, r := range l {
		if r.journal == d.in.journal && r.from < end && d.offset < r.to {
			for _, k := range r.keys {
				keys[k] = true
			}
		}
	}
	return keys
}

// TestTortureSalvage checks that salvage recovers everything outside the corrupt leaf, and that the rest fails closed.
func TestTortureSalvage(t *testing.T) {
	t.Parallel()
	sweep(t, checkSalvage)
}

func checkSalvage(t *testing.T, m image, l layout, d corruption, path string) {
	s, report := salvage(t, path)
	ctx, hit, failed := t.Context(), l.hit(d), m.failedKeys(t, s)
	if d.renames(m) {
		return
	}
	if d.in.journal && d.mask == 0 && len(hit) > 0 { // nothing names the keys of a lost batch
		require.Len(t, failed, len(m.keys))
	} else if others := slices.DeleteFunc(failed, func(k idem.Key) bool { return hit[k.String()] }); len(others) > 3 { // a filter has false positives
		t.Fatalf("%d keys outside the leaf fail: %q", len(others), report.Problems)
	}
	if report.Accept != "" {
		accept(t, s, report)
	}
	for _, k := range m.keys {
		if got, err := s.Get(ctx, k); !hit[k.String()] && got.Version != m.records[k].Version {
			t.Fatalf("%s was not recovered: %v: %q", k, err, report.Problems)
		}
	}
	rec, err := s.Create(ctx, record(s, key(1000), 1))
	require.NoError(t, err)
	require.Greater(t, rec.Version, m.version+1<<32)
	m.requireBuckets(t, s, hit)
	if m.intactEvents(t, s) < len(m.events) {
		require.True(t, slices.ContainsFunc(report.Buckets, func(b recovery.SalvagedBucket) bool { return b.Damaged }), "a loss is not reported")
	}
}

// requireBuckets checks the entries that were not hit, and that the outbox continues its numbers.
func (c *contents) requireBuckets(t *testing.T, s *idem.BoltStore, hit map[string]bool) {
	t.Helper()
	require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error {
		for name, want := range c.pairs {
			if got, err := tx.Bucket(userBucket).Get([]byte(name)); !hit[name] && string(got) != want {
				return fmt.Errorf("%s was not recovered: %w", name, err)
			}
		}
		for _, e := range c.events {
			number := binary.BigEndian.AppendUint64(nil, e.Number)
			if got, err := tx.Bucket("outbox").Get(number); !hit[string(number)] && got == nil {
				return fmt.Errorf("event %d was not recovered: %w", e.Number, err)
			}
		}
		return tx.Bucket("outbox").Append([]byte("next"))
	}))
	box, err := outbox.New(s)
	require.NoError(t, err)
	later, err := box.List(t.Context(), uint64(len(c.events)), 10)
	require.NoError(t, err)
	require.Len(t, later, 1)
}

// withoutFreelist returns the file as a service may leave it when it is killed.
func withoutFreelist(file []byte) []byte {
	file = bytes.Clone(file)
	for _, header := range [][]byte{file, file[pageSize:]} {
		binary.NativeEndian.PutUint64(header[48:], ^uint64(0))
		sum := fnv.New64a()
		_, _ = sum.Write(header[16:72])
		binary.NativeEndian.PutUint64(header[72:], sum.Sum64())
	}
	return file
}

// TestTortureSalvageWreck combines kinds of corruption, so that only outdated pages may be left. No answer may come from those.
func TestTortureSalvageWreck(t *testing.T) {
	t.Parallel()
	killed, closed := usedStore(t)
	torture.Rounds(t, torture.Size(40, 10), func(t *testing.T, random *rand.Rand) {
		m := []image{killed, closed}[random.IntN(2)]
		pages := slices.DeleteFunc(m.layout(), func(r region) bool { return r.journal || r.from%pageSize != 0 })
		if m.file = bytes.Clone(m.file); random.IntN(3) == 0 {
			m.file = withoutFreelist(m.file)
		}
		for range 1 + random.IntN(6) {
			r := pages[random.IntN(len(pages))]
			clear(m.file[r.from:][:pageSize])
			t.Log(r.bucket, r.what, r.from/pageSize)
		}
		switch n := len(m.file); random.IntN(6) {
		case 0:
			m.file = m.file[:n-random.IntN(n/2)]
		case 1:
			clear(m.file[:(2+random.IntN(8))*pageSize])
		}
		s, report := salvage(t, m.write(t, hook.MemoryDir(t)))
		t.Logf("%s: %q", m.name, report.Problems)
		want := *m.contents
		if report.NewSecret {
			want.secret = s.Secret()
		}
		want.failedKeys(t, s)
		want.intactEvents(t, s)
	})
}

func zeroRecordBranches(m *image) {
	for _, r := range m.layout() {
		if r.what == "branch" && strings.HasPrefix(r.bucket, "idem.") {
			clear(m.file[r.from:r.to])
		}
	}
}

func TestSalvage(t *testing.T) {
	t.Parallel()
	killed, closed := usedStore(t)
	for name, c := range map[string]struct {
		corruption func(m *image)
		rejected   bool
	}{
		"none":              {func(*image) {}, false},
		"both headers":      {func(m *image) { clear(m.file[:2*pageSize]) }, false},
		"root":              {func(m *image) { clear(m.file[u64(m.file[newestHeader(m.file)+32:])*pageSize:][:pageSize]) }, false},
		"all branches":      {zeroRecordBranches, false},
		"journal header":    {func(m *image) { clear(m.journal[:4096]) }, false},
		"journal bit":       {func(m *image) { m.journal[4096+200] ^= 4 }, false},
		"journal missing":   {func(m *image) { m.journal = nil }, true},
		"journal truncated": {func(m *image) { m.journal = m.journal[:6000] }, true},
		"first batch":       {func(m *image) { clear(m.journal[4096:][:sectorSize]) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			m := killed
			m.file, m.journal = bytes.Clone(m.file), bytes.Clone(m.journal)
			c.corruption(&m)
			s, report := salvage(t, m.write(t, hook.MemoryDir(t)))
			if !c.rejected {
				require.Empty(t, report.Lost, report.Problems)
				require.Empty(t, m.failedKeys(t, s))
				m.requireBuckets(t, s, nil)
				return
			}
			require.NoError(t, s.Close())
			s, report = salvage(t, s.Path()) // a second salvage keeps the loss
			require.Len(t, m.failedKeys(t, s), len(m.keys))
			accept(t, s, report)
			rec, err := s.Get(t.Context(), key(1))
			require.NoError(t, err)
			require.EqualValues(t, 1, rec.Replays)
		})
	}
	t.Run("rejects", func(t *testing.T) {
		dir := hook.MemoryDir(t)
		path, text := closed.write(t, dir), filepath.Join(dir, "text")
		require.NoError(t, os.WriteFile(text, bytes.Repeat([]byte("text\n"), 5000), 0o600))
		fails := func(from, to string, want error) {
			t.Helper()
			_, err := recovery.Salvage(t.Context(), from, to)
			require.ErrorIs(t, err, want)
		}
		fails(path, path, fs.ErrExist)
		fails(path, path+".journal", fs.ErrExist)
		fails(path, text, fs.ErrExist)
		fails(text, path+".new", idem.ErrNotIdem)
		s, err := idem.OpenBoltStore(t.Context(), path, config())
		require.NoError(t, err)
		fails(path, path+".new", engine.ErrLocked)
		require.NoError(t, s.Close())
		left, err := os.ReadDir(dir)
		require.NoError(t, err)
		require.Len(t, left, 2)
	})
}
