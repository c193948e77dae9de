// Package corruption_test corrupts a used store in every place and checks what it answers.
package corruption_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// corruption flips the bits of mask in one byte, or zeroes a page if mask is 0.
type corruption struct {
	in         region
	offset     int
	mask       byte
	unreadable bool // the page is a bad sector instead; see corruption.config
}

func (d corruption) String() string {
	return strings.TrimSpace(fmt.Sprintf("%s %s+%d,page=%d,xor=%02x", d.in.bucket, d.in.what, d.offset-d.in.from, d.offset/pageSize, d.mask))
}

func (d corruption) apply(m image) image {
	target := &m.file
	if d.in.journal {
		target = &m.journal
	}
	b := bytes.Clone(*target)
	if b[d.offset] ^= d.mask; d.mask == 0 {
		clear(b[d.offset:min(len(b), d.offset+pageSize)])
	}
	if d.unreadable {
		copy(b[d.offset:], badSector)
	}
	*target = b
	return m
}

// withoutTorn exempts the only writes that may be lost silently: if the corruption touches the last batch, the batches that it touches.
// A sharer's batch does not prove another sharer's durable, so in a shared journal that applies to the last two.
func (m image) withoutTorn(l layout, d corruption) image {
	last, size := l[len(l)-1].from, 1
	if d.mask == 0 {
		size = pageSize
	}
	unproven := last
	if m.name == "shared" {
		unproven -= sectorSize
	}
	if d.in.journal && d.offset < last+sectorSize && unproven < d.offset+size {
		c := *m.contents
		c.tail = c.tail[:len(c.tail)-1-(last/sectorSize-d.offset/sectorSize)]
		m.contents = &c
	}
	return m
}

// renames reports whether the corruption can silently rename or redirect an application's bucket: only a seal covers the list of buckets.
func (d corruption) renames(m image) bool {
	return m.name == "unsealed" && d.in.bucket == "root" && (d.in.what == "key" || d.in.what == "bucket header")
}

func zeroedPages(m image, l layout, _ *rand.Rand) (all []corruption) {
	for i, b := range [][]byte{m.file, m.journal} {
		for at := 0; at < len(b); at += pageSize {
			all = append(all, corruption{l.at(i == 1, at), at, 0, false})
		}
	}
	return all
}

// unreadablePages omits the headers, which bbolt reads before a test can intervene.
func unreadablePages(m image, l layout, _ *rand.Rand) (all []corruption) {
	for at := 2 * pageSize; at < len(m.file) && canFault; at += pageSize {
		all = append(all, corruption{l.at(false, at), at, 0, true})
	}
	return all
}

func metadataBytes(_ image, l layout, random *rand.Rand) (all []corruption) {
	for _, r := range l {
		for at := r.from; r.metadata && at < r.to; at++ {
			all = append(all, corruption{r, at, 1 << random.IntN(8), false})
		}
	}
	return all
}

// randomBits picks a region first, so that large values and unused pages do not take most of the bits.
func randomBits(_ image, l layout, random *rand.Rand) (all []corruption) {
	for range 5000 {
		r := l[random.IntN(len(l))]
		at := r.from + random.IntN(max(1, r.to-r.from))
		all = append(all, corruption{l.at(r.journal, at), at, 1 << random.IntN(8), false})
	}
	return all
}

// kind is a way to corrupt an image.
type kind struct {
	name  string
	cases func(image, layout, *rand.Rand) []corruption
}

// variant is an image, and the corruption that it gets.
type variant struct {
	image
	kinds   []kind
	samples int                   // of each kind
	matters func(corruption) bool // nil if all does
}

// variants gives the rarer images only the corruption that they respond to differently.
func variants(t *testing.T) []variant {
	t.Helper()
	killed, closed := usedStore(t)
	kinds := []kind{{"pages", zeroedPages}, {"metadata", metadataBytes}, {"bits", randomBits}}
	many, few := torture.Size(22, 5), torture.Size(8, 2)
	all := []variant{
		{killed, kinds, many, nil},
		{closed, kinds, many, nil},
		{importedStore(t), kinds, few, outsidePadding},
		{killed, []kind{{"sectors", unreadablePages}}, few, nil},
		{killed.unsealed(t), kinds[:2], few, func(d corruption) bool {
			if d.in.what == "bucket header" && bytes.HasSuffix(killed.file[:d.in.from], []byte("idem.records")) {
				return false // reads may miss it; see "Limits of detection" in docs/failure-model.md
			}
			return !d.in.journal && (d.mask == 0 || d.offset < 2*pageSize || d.in.what == "freelist" || d.in.bucket == "root")
		}},
	}
	if engine.CanShare {
		all = append(all, variant{closed.shared(t), kinds[:2], few, func(d corruption) bool { return d.in.journal || d.mask == 0 }})
	}
	return all
}

// sweep calls check with a corrupt copy of the store for a sample of the cases, or for all if IDEM_TORTURE is set.
func sweep(t *testing.T, check func(t *testing.T, m image, l layout, d corruption, path string)) {
	t.Helper()
	dir := hook.MemoryDir(t)
	for _, v := range variants(t) {
		m, l, random := v.image, v.layout(), rand.New(rand.NewPCG(1, 2))
		for _, kind := range v.kinds {
			cases := slices.DeleteFunc(kind.cases(m, l, random), func(d corruption) bool { return v.matters != nil && !v.matters(d) })
			t.Logf("%s/%s has %d cases", m.name, kind.name, len(cases))
			if os.Getenv("IDEM_TORTURE") == "" {
				random.Shuffle(len(cases), func(i, j int) { cases[i], cases[j] = cases[j], cases[i] })
				cases = cases[:min(len(cases), v.samples)]
			}
			for i, d := range cases {
				t.Run(fmt.Sprintf("%s/%s/%s", m.name, kind.name, d), func(t *testing.T) {
					watch(t)
					own := filepath.Join(dir, fmt.Sprint(m.name, kind.name, i))
					t.Cleanup(func() { require.NoError(t, os.RemoveAll(own)) })
					check(t, m.withoutTorn(l, d), l, d, d.apply(m).write(t, own))
				})
			}
		}
	}
}

// watch ends the process if a test runs for two minutes. It counts ticks, so that the time for which the process is suspended does not count.
func watch(t *testing.T) {
	t.Helper()
	var watcher sync.WaitGroup
	t.Cleanup(watcher.Wait)
	watcher.Go(func() {
		for range 120 {
			select {
			case <-t.Context().Done():
				return
			case <-time.After(time.Second):
			}
		}
		debug.SetTraceback("all") // shows where it hangs
		panic(t.Name() + " hangs")
	})
}
