package guard_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// writeOnlyReceipt can be encoded, but not decoded.
type writeOnlyReceipt struct{ Number int }

func (*writeOnlyReceipt) UnmarshalJSON([]byte) error { return errors.New("not supported") }

func TestUnreadableResultReachesOnlyItsOwnCaller(t *testing.T) {
	t.Parallel()
	g, receipt := memoryGuard(t), writeOnlyReceipt{7}
	res, err := idem.Do(t.Context(), g, order, nil, returns(receipt, nil))
	require.ErrorIs(t, err, idem.ErrValueNotKept)
	require.ErrorContains(t, err, "cannot be read back")
	require.Equal(t, receipt, res.Value)
	_, err = idem.Do(t.Context(), g, order, nil, mustNotRun[writeOnlyReceipt](t))
	require.ErrorIs(t, err, idem.ErrValueNotKept)
}

// Only a value that repeats will get is returned as it is read back.
func TestValueBesideAnErrorIsWholeUnlessReplayed(t *testing.T) {
	t.Parallel()
	type progress struct {
		Sent   int
		cursor string `json:"-"`
	}
	whole, cause := progress{3, "page-2"}, errors.New("stopped")
	for name, c := range map[string]struct {
		err  error
		want progress
	}{
		"plain":     {cause, whole},
		"unknown":   {idem.Unknown(cause), whole},
		"permanent": {idem.Permanent(cause), progress{Sent: 3}},
	} {
		res, err := idem.Do(t.Context(), memoryGuard(t), order, nil, returns(whole, c.err))
		require.ErrorContains(t, err, "stopped", name)
		require.Equal(t, c.want, res.Value, name)
	}
}
