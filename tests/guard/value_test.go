package guard_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

type shown struct {
	Name   string
	secret int `json:"-"`
}

// sameValue has Do, a step of it and DoTx return v, and a repeat read it: both must get
// the same.
func sameValue[T any](t *testing.T, v T) {
	t.Helper()
	t.Run(fmt.Sprintf("%T", v), func(t *testing.T) {
		t.Parallel()
		g := openTxGuard(t)
		run := func(context.Context, *idem.Attempt) (T, error) { return v, nil }
		first, err := idem.Do(t.Context(), g, txKey("do"), nil, run)
		require.NoError(t, err)
		again, err := idem.Do(t.Context(), g, txKey("do"), nil, run)
		require.NoError(t, err)
		require.True(t, again.Replayed)
		require.Equal(t, again.Value, first.Value)

		failing := func(context.Context, *idem.Attempt) (T, error) { return v, idem.Permanent(errors.New("no")) }
		first, err = idem.Do(t.Context(), g, txKey("failed"), nil, failing)
		require.Error(t, err)
		again, err = idem.Do(t.Context(), g, txKey("failed"), nil, failing)
		require.ErrorIs(t, err, idem.ErrFailed)
		require.Equal(t, again.Value, first.Value)

		inTx := func(context.Context, *idem.Tx) (T, error) { return v, nil }
		first, err = idem.DoTx(t.Context(), g, txKey("tx"), nil, inTx)
		require.NoError(t, err)
		again, err = idem.DoTx(t.Context(), g, txKey("tx"), nil, inTx)
		require.NoError(t, err)
		require.Equal(t, again.Value, first.Value)

		var steps []T
		for _, end := range []error{errors.New("later"), nil} {
			_, err := idem.Do(t.Context(), g, txKey("steps"), nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
				step, err := idem.Step(ctx, a, "one", func(context.Context) (T, error) { return v, nil })
				require.NoError(t, err)
				steps = append(steps, step)
				return 0, end
			})
			require.ErrorIs(t, err, end)
		}
		require.Len(t, steps, 2)
		require.Equal(t, steps[1], steps[0])
	})
}

func TestFirstCallerGetsWhatARepeatGets(t *testing.T) {
	t.Parallel()
	sameValue(t, map[string]any{"n": int64(1<<53 + 1)})
	sameValue(t, time.Now())
	sameValue(t, shown{"a", 7})
	sameValue(t, &shown{"a", 7})
	sameValue(t, json.RawMessage("{\"a\": 1}"))
	sameValue(t, json.RawMessage(nil))
	sameValue(t, "a\xffb")
	sameValue(t, any(int64(7)))
	sameValue(t, []string(nil))
	sameValue(t, []any{[]byte("x"), 1.0, nil})
	sameValue(t, big.NewInt(1).Lsh(big.NewInt(1), 100))
	sameValue(t, []byte("a\xffb"))
	sameValue(t, []byte(nil))
	sameValue(t, int64(1<<53+1))
	sameValue(t, struct{}{})
	sameValue(t, time.January)
}

// refusedBefore fails if f runs the function or claims the key.
func refusedBefore[T any](t *testing.T, fn func(context.Context, *idem.Attempt) (T, error), says string) {
	t.Helper()
	g := openTxGuard(t)
	_, err := idem.Do(t.Context(), g, txKey("k"), nil, fn)
	require.ErrorIs(t, err, idem.ErrInvalidInput)
	require.ErrorContains(t, err, says)
	_, err = g.Store().Get(t.Context(), txKey("k"))
	require.ErrorIs(t, err, idem.ErrNotFound)
}

// TestSlipsAreToldBeforeTheWork: what could only fail afterwards is refused with the key
// left free.
func TestSlipsAreToldBeforeTheWork(t *testing.T) {
	t.Parallel()
	refusedBefore[int](t, nil, "the function is nil")
	refusedBefore(t, mustNotRun[chan int](t), "chan int")
	refusedBefore(t, mustNotRun[func()](t), "func()")
	refusedBefore(t, mustNotRun[struct{ At complex128 }](t), "At: complex128")
	refusedBefore(t, mustNotRun[map[bool]string](t), "map[bool]string")
	refusedBefore(t, mustNotRun[struct{ hidden int }](t), "hidden is unexported")

	g := openTxGuard(t)
	_, err := idem.DoTx[int](t.Context(), g, txKey("k"), nil, nil)
	require.ErrorIs(t, err, idem.ErrInvalidInput)
	_, err = idem.Func[int, int](g, "s", func(int) string { return "k" }, nil)(t.Context(), 1)
	require.ErrorIs(t, err, idem.ErrInvalidInput)
	_, err = idem.Func(g, "s", nil, func(context.Context, int) (int, error) { panic("ran") })(t.Context(), 1)
	require.ErrorIs(t, err, idem.ErrInvalidInput)
	_, err = idem.Do(t.Context(), g, txKey("k"), nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
		_, err := idem.Step[int](ctx, a, "one", nil)
		require.ErrorIs(t, err, idem.ErrInvalidInput)
		_, err = idem.Step(ctx, a, "one", func(context.Context) (func(), error) { panic("ran") })
		require.ErrorIs(t, err, idem.ErrInvalidInput)
		return 1, nil
	})
	require.NoError(t, err)
}
