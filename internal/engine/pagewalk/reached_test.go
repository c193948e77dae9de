package pagewalk_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// probes returns the keys of the tree and two absent ones after each, in order.
func (d deepTree) probes() (keys [][]byte) {
	for i := range 3*len(d.keys) + 3 {
		keys = append(keys, fmt.Appendf(nil, "%060d", i))
	}
	return keys
}

func (d deepTree) bucket(t *testing.T, remember bool) pagewalk.Bucket {
	t.Helper()
	root := pagewalk.Mapped(d.data, d.meta).Root()
	if remember {
		root.Remember()
	}
	b, err := root.Bucket([]byte("b"))
	require.NoError(t, err)
	return b
}

func TestLookupsInKeyOrderCheckEachLeafOnce(t *testing.T) {
	t.Parallel()
	d := newDeepTree(t)
	b, asked, trusted := d.bucket(t, true), map[uint64]int{}, map[string]int{}
	b.Owns = func(_ pagewalk.Bucket, first pagewalk.Item) bool { asked[first.Page]++; return true }
	trust := func(it pagewalk.Item) bool { trusted[string(it.Key)]++; return true }
	for _, key := range d.probes() {
		_, err := b.Get(key, trust)
		require.NoError(t, err)
	}
	require.Greater(t, len(asked), 1)
	for page, n := range asked {
		// The search ends at the first key of a leaf, and a cursor proves the gap on either side.
		require.LessOrEqual(t, n, 4, "page %d", page)
	}
	for key, n := range trusted {
		require.LessOrEqual(t, n, 2, "%s has a gap on each side", key)
	}
}

func TestRememberedLeafChangesNoAnswer(t *testing.T) {
	t.Parallel()
	d := newDeepTree(t)
	back := d.probes()
	slices.Reverse(back)
	keys, free := append(d.probes(), back...), pagewalk.Mapped(d.data, d.meta)
	for at := 2 * d.meta.PageSize; at < d.meta.Size(); at++ {
		if page := uint64(at / d.meta.PageSize); page == d.meta.Root || free.IsFree(page) {
			continue
		}
		d.data[at] ^= 1 << (at % 5)
		plain, remembering := d.bucket(t, false), d.bucket(t, true)
		for _, key := range keys {
			want, wantErr := plain.Get(key, whole)
			got, err := remembering.Get(key, whole)
			if err != wantErr || got.Page != want.Page || !slices.Equal(got.Value, want.Value) { //nolint:errorlint // a Problem is a value
				t.Fatalf("byte %d, key %s: %v, %v instead of %v, %v", at, key, got, err, want, wantErr)
			}
		}
		d.data[at] ^= 1 << (at % 5)
	}
}
