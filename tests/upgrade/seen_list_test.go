package upgrade_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// The recorded file seen.db has a list of keys that were completed at heldAt, renewed once, and then replayed by later programs.
const (
	seenKeys      = 200 // too many counts for the header page
	seenRetention = 4 * time.Hour
	seenRenewal   = 3 * time.Hour // after heldAt
	seenPrograms  = 2             // each appends its counts
)

// callSeen calls every key of the list with work that returns effect, and expects the result want.
func callSeen(t *testing.T, g *idem.Guard, effect, want string, opts ...idem.CallOption) {
	policy := idem.Payments
	policy.Retention, policy.RetryWindow = seenRetention, time.Minute
	opts = append([]idem.CallOption{idem.WithPolicy(policy)}, opts...)
	work := func(context.Context, *idem.Attempt) (string, error) { return effect, nil }
	for i := range seenKeys {
		res, err := idem.Do(t.Context(), g, idem.Key{Scope: "seen", ID: strconv.Itoa(i)}, 1, work, opts...)
		require.NoError(t, err)
		require.Equal(t, want, res.Value)
	}
}
