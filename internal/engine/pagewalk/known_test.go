package pagewalk_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// answers is everything that lookups can learn from the pages.
type answers struct {
	free   []bool
	items  []pagewalk.Item
	errors []error
}

func (d deepTree) ask(p *pagewalk.Pages) (a answers) {
	for id := range d.meta.Pages + 100 {
		a.free = append(a.free, p.IsFree(id))
	}
	for _, name := range []string{"b", "absent"} {
		b, err := p.Root().Bucket([]byte(name))
		a.errors = append(a.errors, err)
		for _, key := range d.keys {
			it, err := b.Get(key, whole)
			a.items, a.errors = append(a.items, it), append(a.errors, err)
		}
	}
	return a
}

func TestRememberChangesNoAnswer(t *testing.T) {
	t.Parallel()
	d := newDeepTree(t)
	for at := 2 * d.meta.PageSize; at < d.meta.Size(); at++ {
		if page := uint64(at / d.meta.PageSize); page != d.meta.Root && page != d.meta.Freelist && at%16 != 8 {
			continue // of other pages, only the type and the pointers
		}
		d.data[at] ^= 1 << (at % 5)
		remembering := pagewalk.Mapped(d.data, d.meta)
		remembering.Remember()
		for range 10 { // enough for a bitmap
			d.ask(remembering)
		}
		require.Equal(t, d.ask(pagewalk.Mapped(d.data, d.meta)), d.ask(remembering), "byte %d", at)
		d.data[at] ^= 1 << (at % 5)
	}
}
