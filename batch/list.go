package batch

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"iter"
	"reflect"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/schedule/idset"
	"github.com/idembolt/idem/internal/schedule/ledger"
)

// readAhead is how many items wait for the workers. It is small, because an item can be large.
const readAhead = 64

// List is the items of a batch: a slice or an iter.Seq[T].
//
// A sequence that can fail is an iter.Seq2[T, error]. An error ends the list: the items before it
// run, the batch returns it, and the reports show that the listing failed.
//
// A batch reads a sequence in a separate goroutine, ahead of the workers, so the sequence must not
// reuse the memory of an item. An item that has not started leaves no record, and a later call must
// list it again. The length of a slice is known from the start, and that of a sequence at its end.
//
// After a stop, a batch reads on for up to a second to count what remains. It does not wait for a
// sequence that is blocked, whose next yield returns false. A sequence that ends after the batch's
// context or that of Abort may have been cut short, so its length stays unknown.
type List[T any] interface {
	~[]T | ~func(func(T) bool) | ~func(func(T, error) bool)
}

// list is a List in one form.
type list[T any] struct {
	all  iter.Seq2[T, error] // nil for a nil sequence
	size *int64              // nil unless it is a slice
}

func listOf[T any, L List[T]](items L) list[T] {
	switch v := reflect.ValueOf(items); {
	case v.Kind() == reflect.Slice:
		return list[T]{infallible(slices.Values(convert[[]T](v))), new(int64(v.Len()))}
	case v.IsNil():
		return list[T]{}
	case v.CanConvert(reflect.TypeFor[iter.Seq[T]]()):
		return list[T]{all: infallible(convert[iter.Seq[T]](v))}
	default:
		return list[T]{all: convert[iter.Seq2[T, error]](v)}
	}
}

// convert returns v as a V, which has the same underlying type. A type switch would miss named types.
func convert[V any](v reflect.Value) V {
	converted, _ := reflect.TypeAssert[V](v.Convert(reflect.TypeFor[V]()))
	return converted
}

func infallible[T any](items iter.Seq[T]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		items(func(item T) bool { return yield(item, nil) })
	}
}

// entry is an item of the list.
type entry[T any] struct {
	item      T
	id        string
	position  int64
	call      private.Prepared // nil if the item has no key or no fingerprint
	invalid   error            // why the item cannot have a record
	duplicate bool             // an earlier item has its id and its input
}

// ID implements schedule.Item.
func (e entry[T]) ID() string { return e.id }

// Position implements schedule.Item.
func (e entry[T]) Position() int64 { return e.position }

func (e *entry[T]) listed() ledger.Item { return ledger.Item{ID: e.id, Compared: true} }

func (e *entry[T]) fingerprint() (idem.Fingerprint, error) {
	if e.invalid != nil {
		return idem.Fingerprint{}, e.invalid
	}
	return e.call.Fingerprint(), nil
}

// entries yields the items with their ids, and keeps their records from expiring.
func (b *batch[T, R]) entries(items iter.Seq2[T, error]) iter.Seq2[entry[T], error] {
	return func(yield func(entry[T], error) bool) {
		seen := inputs{seed: maphash.MakeSeed()}
		var position int64
		wanted := true
		err := b.protect(func() error {
			for item, err := range items {
				if err != nil {
					return err
				}
				position++
				if wanted = yield(b.entry(item, position, &seen), nil); !wanted {
					break
				}
			}
			return nil
		})
		if err != nil && wanted { // a sequence that ignores the result of yield panics after that
			yield(entry[T]{}, err)
		}
	}
}

func (b *batch[T, R]) entry(item T, position int64, seen *inputs) entry[T] {
	e := entry[T]{item: item, id: b.id(item), position: position}
	if e.invalid = b.key(e.id).Validate(); e.invalid != nil {
		return e
	}
	b.ledger.Keep(e.listed())
	if e.call, e.invalid = b.terms.Prepare(b.scope, e.id, item); e.invalid == nil {
		e.duplicate, e.invalid = seen.add(e.id, e.call.Fingerprint())
	}
	return e
}

// inputs remembers the first input of each id. Without it, the outcome of a second one would depend on
// whether the first has finished, and under idem.WithRerunOnChange both would run in every call.
type inputs struct {
	seed       maphash.Seed
	ids, pairs idset.Words
}

var errSharedID = fmt.Errorf("%w: an earlier item of the list has the same id and another input", idem.ErrMismatch)

// add reports whether the id has had the same fingerprint, and fails if it has had another.
func (s *inputs) add(id string, fp idem.Fingerprint) (duplicate bool, _ error) {
	hash := maphash.String(s.seed, id)
	switch pair := hash ^ idem.Internal.HashFingerprint(s.seed, fp); {
	case s.ids.Add(hash):
		s.pairs.Add(pair)
		return false, nil
	case s.pairs.Has(pair):
		return true, nil
	}
	return false, errSharedID
}

// postponed is a schedule.Postponed in memory, because an item need not be decodable.
type postponed[T any] struct {
	failures []failure[T]
	sorted   bool
}

type failure[T any] struct {
	entry[T]
	at time.Time
}

// Add implements schedule.Postponed.
func (p *postponed[T]) Add(e entry[T], failedAt time.Time) error {
	p.failures, p.sorted = append(p.failures, failure[T]{e, failedAt}), false
	return nil
}

// Next implements schedule.Postponed.
func (p *postponed[T]) Next() (e entry[T], ok bool, _ error) {
	if !p.sorted {
		slices.SortFunc(p.failures, func(x, y failure[T]) int { return cmp.Or(x.at.Compare(y.at), cmp.Compare(x.position, y.position)) })
		p.sorted = true
	}
	if ok = len(p.failures) > 0; ok {
		e, p.failures = p.failures[0].entry, p.failures[1:]
	}
	return e, ok, nil
}
