package guard_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestFuncComparesChosenFields(t *testing.T) {
	t.Parallel()
	type item struct {
		Price int `json:"price"`
	}
	type delivery struct {
		Attempts int `json:"attempts,omitempty"`
	}
	type event struct {
		delivery
		Items []item `json:"items"`
	}
	first, retry, other := &event{delivery{0}, []item{{5}}}, &event{delivery{1}, []item{{5}}}, &event{delivery{2}, []item{{6}}}
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	g, err := idem.New(store)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	runs := map[string]int{}
	call := func(id string, e *event, opts ...idem.CallOption) error {
		_, err := idem.Func(g, "events", func(*event) string { return id }, func(context.Context, *event) (int, error) {
			runs[id]++
			return 0, nil
		}, opts...)(t.Context(), e)
		return err
	}

	require.NoError(t, call("old", retry))
	for id, option := range map[string]idem.CallOption{"ignore": idem.WithIgnoreFields("attempts"), "only": idem.WithCompareFields("items.price")} {
		require.NoError(t, call(id, first, option))
		require.NoError(t, call(id, retry, option))
		var mismatch *idem.MismatchError
		require.ErrorAs(t, call(id, other, option), &mismatch)
		require.Equal(t, []string{"items"}, mismatch.Parts)

		require.NoError(t, call("old", retry, option))
		require.ErrorIs(t, call("old", other, option), idem.ErrMismatch)
		_, err := idem.New(store, option)
		require.ErrorIs(t, err, idem.ErrInvalidInput)
	}
	require.NoError(t, call("key", first, idem.WithCompareFields()))
	require.NoError(t, call("key", other, idem.WithCompareFields()))
	for _, name := range []string{"", "Items", "items.cost", "items[0].price", "delivery.attempts"} {
		require.ErrorIs(t, call("misspelled", first, idem.WithCompareFields(name)), idem.ErrInvalidInput, name)
	}
	require.Equal(t, map[string]int{"old": 1, "ignore": 1, "only": 1, "key": 1}, runs)
}

// No version of Go encodes a name with an apostrophe.
func TestChosenNameThatIsNotEncoded(t *testing.T) {
	t.Parallel()
	var input struct {
		ID   int
		Note string `json:"it's"` //nolint:staticcheck // the subject of this test
	}
	g := guardOn(t, idem.NewMemoryStore(idem.MemoryConfig{}))
	_, err := idem.Do(t.Context(), g, order, input, mustNotRun[int](t), idem.WithCompareFields("it's"))
	require.ErrorIs(t, err, idem.ErrInvalidInput, "all inputs would match")
	_, err = idem.Do(t.Context(), g, order, input, returns(1, nil), idem.WithIgnoreFields("it's"))
	require.NoError(t, err, "releases accept it")
}

// The record has no part with the name of such a field, but the call has not left that field out.
func TestChosenFieldWithoutItsOwnPartIsCompared(t *testing.T) {
	t.Parallel()
	for field, others := range map[string]int{strings.Repeat("z", 65): 0, "z": 70} {
		g, input := memoryGuard(t), map[string]int{"a": 1, field: 1}
		for i := range others {
			input[fmt.Sprint("m", i)] = i
		}
		_, err := idem.Do(t.Context(), g, order, input, returns(1, nil))
		require.NoError(t, err)
		input[field]++
		_, err = idem.Do(t.Context(), g, order, input, mustNotRun[int](t), idem.WithCompareFields("a", field))
		require.ErrorIs(t, err, idem.ErrMismatch, field)
	}
}

func TestFieldsOfAnotherKindAreNotLeftOut(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	_, err := idem.Do(t.Context(), g, order, map[string]int{"id": 1, "amount": 5}, returns(1, nil), idem.WithKind("charge"))
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), g, order, map[string]int{"id": 1}, mustNotRun[int](t), idem.WithKind("refund"), idem.WithCompareFields("id"))
	require.ErrorIs(t, err, idem.ErrMismatch)
}

func TestChosenFieldThatShowsNothingIsRefused(t *testing.T) {
	t.Parallel()
	type money struct{ cents int }
	_, err := idem.Do(t.Context(), memoryGuard(t), order, struct{ Price money }{money{5}}, mustNotRun[int](t), idem.WithCompareFields("Price"))
	require.ErrorIs(t, err, idem.ErrInvalidInput, "all prices would match")
}

func TestChosenFieldsOfNoInputChangeNothing(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	_, err := idem.Do(t.Context(), g, order, nil, returns(1, nil))
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), g, order, nil, mustNotRun[int](t), idem.WithIgnoreFields("attempt"), idem.WithRerunOnChange())
	require.NoError(t, err)
}

func TestPromotedFieldIsComparedBesideAnIgnoredOne(t *testing.T) {
	t.Parallel()
	type price struct{ Amount, Attempt int }
	type purchase struct {
		ID    int
		price `json:"price"`
	}
	g, opts := memoryGuard(t), []idem.CallOption{idem.WithCompareFields("ID", "Amount"), idem.WithIgnoreFields("Attempt")}
	_, err := idem.Do(t.Context(), g, order, purchase{1, price{Amount: 5}}, returns(1, nil), opts...)
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), g, order, purchase{1, price{Amount: 6}}, mustNotRun[int](t), opts...)
	require.ErrorIs(t, err, idem.ErrMismatch)
}

func TestChangedChoiceOfFields(t *testing.T) {
	t.Parallel()
	type size struct{ Width, Height int }
	type parcel struct {
		To, Note string
		Size     size
	}
	type choice = []idem.CallOption
	only := func(names ...string) choice { return choice{idem.WithCompareFields(names...)} }
	ignore := func(names ...string) choice { return choice{idem.WithIgnoreFields(names...)} }
	for name, c := range map[string]struct {
		before, after choice
		want          error
		runs          int // of a call with WithRerunOnChange
	}{
		"first choice":            {nil, only("Size.Width"), nil, 0},
		"fewer compared":          {only("To", "Note"), only("To"), nil, 0},
		"more ignored":            {ignore("Note"), ignore("Note", "To"), nil, 0},
		"more compared":           {only("To"), only("To", "Note"), idem.ErrMismatch, 1},
		"fewer ignored":           {ignore("Note", "To"), ignore("Note"), idem.ErrMismatch, 1},
		"other nested fields":     {only("Size"), only("Size.Width"), idem.ErrMismatch, 1},
		"no field compared":       {only("To"), only(), idem.ErrMismatch, 1},
		"the option is withdrawn": {only("To", "Note", "Size"), nil, idem.ErrMismatch, 1},
	} {
		t.Run(name, func(t *testing.T) {
			g := memoryGuard(t)
			_, err := idem.Do(t.Context(), g, order, parcel{}, returns(1, nil), c.before...)
			require.NoError(t, err)
			_, err = idem.Do(t.Context(), g, order, parcel{}, mustNotRun[int](t), c.after...)
			require.ErrorIs(t, err, c.want)

			runs := 0
			_, err = idem.Do(t.Context(), g, order, parcel{}, func(context.Context, *idem.Attempt) (int, error) {
				runs++
				return 2, nil
			}, append(c.after, idem.WithRerunOnChange())...)
			require.NoError(t, err)
			require.Equal(t, c.runs, runs)
		})
	}
}
