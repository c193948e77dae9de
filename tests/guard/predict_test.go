package guard_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// sameSecret is a store with the secret of another.
type sameSecret struct {
	idem.Store
	idem.SecretKeeper
}

// TestPredictAgreesWithDo varies the input and the options, which the model test of idemctl's verdicts keeps constant.
func TestPredictAgreesWithDo(t *testing.T) {
	t.Parallel()
	random, reached, failure := rand.New(rand.NewPCG(3, 4)), map[idem.Action]int{}, errors.New("declined")
	options := []idem.CallOption{idem.WithRerunOnChange(), idem.WithForce(), idem.WithKeepFailure(), idem.WithSlidingRetention(), rerun()}
	for range 300 {
		g := memoryGuard(t)
		elsewhere, err := idem.New(sameSecret{idem.NewMemoryStore(idem.MemoryConfig{}), g.Store().(idem.SecretKeeper)})
		require.NoError(t, err)
		if random.IntN(3) == 0 {
			planted(t, g.Store(), asImported)
		}
		for range 6 {
			var opts []idem.CallOption
			for _, o := range options {
				if random.IntN(3) == 0 {
					opts = append(opts, o)
				}
			}
			input, counters := random.IntN(2), g.Counters()
			before, _ := g.Store().Get(t.Context(), listedKey)
			action, rec, predicted := g.Predict(t.Context(), listedKey, input, opts...)
			after, _ := g.Store().Get(t.Context(), listedKey)
			require.Equal(t, before, rec)
			require.Equal(t, before, after)
			require.Equal(t, counters, g.Counters())
			if before.Version != 0 { // a guard whose store lacks the record can only judge the one that it is given
				given, _, err := idem.Internal.Predict(t.Context(), elsewhere, &before, input, opts...)
				require.Equal(t, action, given)
				require.Equal(t, predicted, err)
			}

			ran := false
			_, err := idem.Do(t.Context(), g, listedKey, input, func(ctx context.Context, a *idem.Attempt) (struct{}, error) {
				if ran = true; len(rec.Steps) > 0 || random.IntN(3) == 0 {
					_, err := step(ctx, a, "first")
					require.NoError(t, err)
				}
				return struct{}{}, []error{nil, nil, failure, idem.Permanent(failure), idem.Unknown(failure)}[random.IntN(5)]
			}, opts...)
			reached[action]++
			require.Equal(t, action == idem.ActionRun || action.Retries(), ran, action)
			switch {
			case predicted != nil:
				require.ErrorIs(t, predicted, idem.ErrMismatch)
				require.EqualError(t, err, predicted.Error())
			case !ran:
				require.ErrorIs(t, err, map[idem.Action]error{idem.ActionFail: idem.ErrFailed, idem.ActionReject: idem.ErrInterrupted}[action])
			}
		}
	}
	require.Len(t, reached, 6, "every action but wait and reconcile: %v", reached)
}

func TestImportedKeyAdoptsItsFirstInput(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	planted(t, g.Store(), asImported)
	call := func(input string, opts ...idem.CallOption) idem.Result[struct{}] {
		res, err := idem.Do(t.Context(), g, listedKey, input, returns(struct{}{}, nil), opts...)
		require.NoError(t, err)
		return res
	}
	require.True(t, call("ignored").Replayed)
	require.True(t, call("first", idem.WithRerunOnChange()).Replayed)
	require.True(t, call("other").Replayed)
	res := call("first", idem.WithRerunOnChange())
	require.True(t, res.Replayed && res.Record.Imported())
	require.False(t, call("edited", idem.WithRerunOnChange()).Replayed)
}
