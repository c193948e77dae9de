package records

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/idembolt/idem"
)

// Named yields an entry with nothing but its key for each of the keys, in key order.
func Named(keys []idem.Key) EntrySeq {
	return func(yield func(Entry, error) bool) {
		var e Entry
		for _, e.Key = range slices.SortedFunc(slices.Values(keys), compareKeys) {
			if !yield(e, nil) {
				return
			}
		}
	}
}

func compareKeys(a, b idem.Key) int { return strings.Compare(a.String(), b.String()) }

// Union merges at least one sequence in key order. It yields a key that several have only once.
func Union(all ...EntrySeq) EntrySeq {
	if len(all) == 1 {
		return all[0]
	}
	return func(yield func(Entry, error) bool) {
		nextA, stopA := iter.Pull2(all[0])
		defer stopA()
		nextB, stopB := iter.Pull2(Union(all[1:]...))
		defer stopB()
		a, errA, hasA := nextA()
		b, errB, hasB := nextB()
		for errA == nil && errB == nil && (hasA || hasB) {
			switch {
			case hasA && hasB && a.Key == b.Key:
				b, errB, hasB = nextB()
			case !hasB || hasA && compareKeys(a.Key, b.Key) < 0:
				if !yield(a, nil) {
					return
				}
				a, errA, hasA = nextA()
			default:
				if !yield(b, nil) {
					return
				}
				b, errB, hasB = nextB()
			}
		}
		if err := cmp.Or(errA, errB); err != nil {
			yield(Entry{}, err)
		}
	}
}
