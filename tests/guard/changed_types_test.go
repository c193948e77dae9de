package guard_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

func typesGuard(t *testing.T) *idem.Guard {
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return g
}

func doWith[In, Out any](t *testing.T, g *idem.Guard, id string, in In, out Out, opts ...idem.CallOption) (idem.Result[Out], error) {
	return idem.Do(t.Context(), g, idem.Key{Scope: "types", ID: id}, in, func(context.Context, *idem.Attempt) (Out, error) { return out, nil }, opts...)
}

// drawnCall is an input and a choice of its fields.
type drawnCall struct {
	input        map[string]int
	only, ignore []string
	limited      bool
}

func drawCall(random *rand.Rand, like map[string]int) drawnCall {
	c := drawnCall{input: maps.Clone(like), limited: random.IntN(3) == 0}
	for _, name := range []string{"a", "b", "c", "d"} {
		switch random.IntN(8) {
		case 0:
			delete(c.input, name)
		case 1:
			c.input[name]++
		}
		if random.IntN(3) > 0 {
			c.only = append(c.only, name)
		}
		if random.IntN(5) == 0 {
			c.ignore = append(c.ignore, name)
		}
	}
	return c
}

func (c drawnCall) options() []idem.CallOption {
	if c.limited {
		return []idem.CallOption{idem.WithIgnoreFields(c.ignore...), idem.WithCompareFields(c.only...)}
	}
	return []idem.CallOption{idem.WithIgnoreFields(c.ignore...)}
}

// compared returns the fields that the call compares.
func (c drawnCall) compared(fields map[string]int) map[string]int {
	fields = maps.Clone(fields)
	maps.DeleteFunc(fields, func(name string, _ int) bool {
		return slices.Contains(c.ignore, name) || c.limited && !slices.Contains(c.only, name)
	})
	return fields
}

func (c drawnCall) chooses() bool { return c.limited || len(c.ignore) > 0 }
func (c drawnCall) byKey() bool   { return c.limited && len(c.only) == 0 }

func (c drawnCall) lacksFields() bool {
	return c.limited && !c.byKey() && len(drawnCall{only: c.only, limited: true}.compared(c.input)) == 0
}

// replayedBefore is the narrower rule for a replay: the call's fingerprint, or that of its whole
// input, equals the record's.
func replayedBefore(first, second drawnCall) bool {
	if first.byKey() {
		return second.byKey()
	}
	recorded := first.compared(first.input)
	sameForm := func(chooses bool) bool { return first.chooses() == chooses || len(recorded) == 0 }
	return !second.byKey() && sameForm(second.chooses()) && maps.Equal(recorded, second.compared(second.input)) ||
		sameForm(false) && maps.Equal(recorded, second.input)
}

func TestUncomparedFieldsAreLeftOutOnBothSides(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	for i := range 10_000 {
		first := drawCall(random, map[string]int{"a": 1, "b": 1, "c": 1})
		second, id := drawCall(random, first.input), fmt.Sprint(i)
		_, err := doWith(t, g, id, first.input, 0, first.options()...)
		require.NoError(t, err)

		if first.lacksFields() { // see TestInputWithoutComparedFields
			continue
		}
		recorded, given := second.compared(first.compared(first.input)), second.compared(second.input)
		byFields := second.chooses() && len(recorded) > 0
		want := replayedBefore(first, second) || byFields && maps.Equal(recorded, given)
		action, _, _ := g.Predict(t.Context(), idem.Key{Scope: "types", ID: id}, second.input, second.options()...)
		res, err := doWith(t, g, id, second.input, 0, second.options()...)
		require.Equal(t, []bool{want, want}, []bool{res.Replayed, action == idem.ActionReplay}, "%+v, then %+v", first, second)
		if want {
			require.Equal(t, recorded, given)
			continue
		}
		var mismatch *idem.MismatchError
		require.ErrorAs(t, err, &mismatch)
		if byFields && len(given) > 0 {
			differing := slices.DeleteFunc([]string{"a", "b", "c", "d"}, func(name string) bool { return recorded[name] == given[name] })
			require.Equal(t, differing, mismatch.Parts, "%+v, then %+v", first, second)
		}
	}
}

func TestIgnoredFieldInTransactionsAndImports(t *testing.T) {
	t.Parallel()
	g, key := typesGuard(t), idem.Key{Scope: "types", ID: "imported"}
	_, err := g.Store().Create(t.Context(), idem.Record{Key: key, State: idem.Completed, Kind: kind.Imported, ExpiresAt: time.Now().Add(time.Hour)})
	require.NoError(t, err)
	replays := func(id string, input map[string]int, ignored ...string) bool {
		res, err := idem.DoTx(t.Context(), g, idem.Key{Scope: "types", ID: id}, input,
			func(context.Context, *idem.Tx) (struct{}, error) { return struct{}{}, nil }, idem.WithRerunOnChange(), idem.WithIgnoreFields(ignored...))
		require.NoError(t, err)
		return res.Replayed
	}
	for _, id := range []string{"new", "imported"} {
		replays(id, map[string]int{"a": 1})
		require.True(t, replays(id, map[string]int{"a": 1, "b": 1}, "b"), id)
		require.False(t, replays(id, map[string]int{"a": 2, "b": 1}, "b"), id)
	}
}

func TestElementsOfAnArrayAreNotLeftOut(t *testing.T) {
	t.Parallel()
	g, lines := typesGuard(t), []map[string]int{{"price": 1}, {"price": 2}}
	_, err := doWith(t, g, "a", lines, 0, idem.WithCompareFields("0.name", "price"))
	require.NoError(t, err)
	_, err = doWith(t, g, "a", lines[:1], 0, idem.WithCompareFields("0.name", "price"))
	require.ErrorIs(t, err, idem.ErrMismatch)
}

type (
	oldType     struct{ A, B int }
	addedField  struct{ A, B, C int }
	fewerFields struct{ A int }
	newName     struct{ A, Z int }
	otherType   struct{ A, B string }
	omittedZero struct {
		A, B int
		C    int `json:",omitzero"`
	}
	keptName struct {
		A int
		Z int `json:"B"`
	}
)

// asInput calls a key that was recorded with oldType.
func asInput[T any](t *testing.T, input T, want error, opts ...idem.CallOption) {
	g := typesGuard(t)
	_, err := doWith(t, g, "a", oldType{1, 2}, 0)
	require.NoError(t, err)
	res, err := doWith(t, g, "a", input, 0, opts...)
	require.ErrorIs(t, err, want)
	require.Equal(t, want == nil, res.Replayed)
	res, err = doWith(t, g, "a", input, 0, append(opts, idem.WithRerunOnChange())...)
	require.NoError(t, err)
	require.Equal(t, want == nil, res.Replayed)
}

// asResult reads an oldType that was recorded as a result, and as the result of a step.
func asResult[T any](t *testing.T, want T, wantErr error) {
	g, errLater := typesGuard(t), errors.New("a later step failed")
	_, err := doWith(t, g, "a", 0, oldType{1, 2})
	require.NoError(t, err)
	res, err := doWith(t, g, "a", 0, *new(T))
	require.ErrorIs(t, err, wantErr)
	require.Equal(t, want, res.Value)
	require.Equal(t, idem.Completed, res.Record.State)

	key := idem.Key{Scope: "types", ID: "steps"}
	_, err = idem.Do(t.Context(), g, key, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
		_, err := idem.Step(ctx, a, "first", func(context.Context) (oldType, error) { return oldType{1, 2}, nil })
		return 0, errors.Join(err, errLater)
	})
	require.ErrorIs(t, err, errLater)
	res, err = idem.Do(t.Context(), g, key, nil, func(ctx context.Context, a *idem.Attempt) (T, error) {
		return idem.Step(ctx, a, "first", func(context.Context) (T, error) { return *new(T), errors.New("the step ran again") })
	})
	require.ErrorIs(t, err, wantErr)
	require.Equal(t, want, res.Value)
	require.Equal(t, wantErr == nil, res.Record.State == idem.Completed)
}

// TestChangingYourTypes runs the rows of the table "Changed types" in docs/library-reference.md.
func TestChangingYourTypes(t *testing.T) {
	t.Parallel()
	asInput(t, addedField{1, 2, 0}, idem.ErrMismatch)
	asInput(t, omittedZero{1, 2, 0}, nil)
	asInput(t, addedField{1, 2, 3}, nil, idem.WithIgnoreFields("C"))
	asInput(t, fewerFields{1}, idem.ErrMismatch)
	asInput(t, fewerFields{1}, nil, idem.WithCompareFields("A"))
	asInput(t, newName{1, 2}, idem.ErrMismatch)
	asInput(t, keptName{1, 2}, nil)

	asResult(t, addedField{1, 2, 0}, nil)
	asResult(t, fewerFields{1}, nil)
	asResult(t, newName{1, 0}, nil)
	asResult(t, keptName{1, 2}, nil)
	asResult(t, otherType{}, idem.ErrUndecodable)
}
