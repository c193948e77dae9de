package corruption_test

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// packedStore returns a closed store with several runs. Each record expires in a minute of its own, so the census has packs.
// Their number grows with the page size, so that the hashes stay off their bucket's root page. A
// store whose root is corrupt needs salvage.
func packedStore(t *testing.T) image {
	t.Helper()
	path := filepath.Join(hook.MemoryDir(t), "idem.db")
	s, err := idem.OpenBoltStore(t.Context(), path, hook.WithJournal(config()))
	require.NoError(t, err)
	c := &contents{records: map[idem.Key]idem.Record{}, secret: s.Secret()}
	for i := range 600 * pageSize / 4096 {
		rec := record(s, key(i), 20)
		rec.ExpiresAt = rec.ExpiresAt.Add(time.Duration(i) * time.Minute)
		c.records[rec.Key], err = s.Create(t.Context(), rec)
		require.NoError(t, err)
		c.keys = append(c.keys, rec.Key)
	}
	require.NoError(t, hook.WaitForMerge(s))
	require.NoError(t, s.Close())
	return image{c, "packed", usedPart(readFile(t, path)), nil, nil}
}

// inEntries flips a bit in the key and in the value of each entry of a bucket whose key has that length, and zeroes its page.
func inEntries(l layout, bucket string, keyBytes int, random *rand.Rand) (all []corruption) {
	for i, r := range l {
		if r.bucket != bucket || r.what != "key" || r.to-r.from != keyBytes {
			continue
		}
		for _, part := range l[i : i+2] {
			all = append(all, corruption{part, part.from + random.IntN(part.to-part.from), 1 << random.IntN(8), false})
		}
		page := r.from / pageSize * pageSize
		if zeroed := (corruption{l.at(false, page), page, 0, false}); !slices.ContainsFunc(all, func(d corruption) bool { return d.offset == page }) {
			all = append(all, zeroed)
		}
	}
	return all
}

// TestCorruptHashesAndPacksOnlyCostTime checks that a service, its repair and a salvaged store find every key through the routing
// filter, and count the records.
func TestCorruptHashesAndPacksOnlyCostTime(t *testing.T) {
	t.Parallel()
	var m image
	synctest.Test(t, func(t *testing.T) { m = packedStore(t) })
	l, random := m.layout(), rand.New(rand.NewPCG(1, 2))
	for name, cases := range map[string][]corruption{
		"hashes": inEntries(l, run.FiltersBucket, len(new(run.Table).HashesKey()), random),
		"packs":  inEntries(l, string(format.BucketCensus), 16, random),
	} {
		require.Greater(t, len(cases), 3, name)
		for _, d := range cases[:torture.Size(len(cases), 3)] {
			t.Run(name+"/"+d.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { checkDerived(t, m, d) })
			})
		}
	}
}

func checkDerived(t *testing.T, m image, d corruption) {
	requireWhole := func(s *idem.BoltStore) {
		t.Helper()
		require.Empty(t, m.failedKeys(t, s))
		info, err := s.Info(t.Context())
		require.NoError(t, err)
		require.EqualValues(t, len(m.keys), info.Records)
	}
	findings := func(s *idem.BoltStore) int {
		report, err := s.Check(t.Context())
		require.NoError(t, err)
		return len(report.Findings)
	}
	path := d.apply(m).write(t, hook.MemoryDir(t))
	salvaged, report := salvage(t, path)
	require.Empty(t, report.Lost, report.Problems)
	hook.WaitForRouting(t, salvaged)
	requireWhole(salvaged)

	reader, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	if d.in.what != "key" || d.in.bucket != run.FiltersBucket { // renamed hashes are missing ones
		require.Positive(t, findings(reader))
	}
	requireWhole(reader)
	require.NoError(t, reader.Close())

	s, err := idem.OpenBoltStore(t.Context(), path, config())
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	hook.WaitForRouting(t, s)
	requireWhole(s)
	require.NoError(t, repair(t.Context(), s))
	hook.WaitForRouting(t, s)
	requireWhole(s)
	require.Zero(t, findings(s))
}
