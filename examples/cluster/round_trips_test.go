package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// healthyRequests has the requests that a healthy store gets for the first and the second call of a
// pattern. Without a unique column, the last request of the first call is its write.
var healthyRequests = map[string]struct{ first, second int }{
	"Insert":                    {3, 1},
	"Insert, unique value":      {5, 1},
	"Update":                    {3, 3},
	"Update, new unique value":  {7, 7},
	"Update, same unique value": {4, 4},
	"Delete":                    {3, 1},
	"Delete, unique value":      {5, 1},
	"Start":                     {1, 1},
	"Fire":                      {2, 1},
	"Allow":                     {1, 1},
	"Consume":                   {2, 1},
}

// Confirmation costs a healthy write or duplicate no round trip.
func TestHealthyRoundTrips(t *testing.T) {
	needs.Time(t)
	for _, engine := range serverEngines {
		r := newRig(t, startSite(t, engine), unwrapped, 0)
		r.warmUp(t)
		for name, want := range healthyRequests {
			t.Run(engine+" "+name, func(t *testing.T) {
				far, _ := r.try(t, patterns[name])
				call := func() { require.NoError(t, far.call(far, t.Context())) }
				assert.Equal(t, want.first, far.requestsOf(call), "first call")
				assert.Equal(t, want.second, far.requestsOf(call), "second call")
			})
		}
	}
}

// warmUp has Redis load its scripts, which takes additional requests.
func (r *rig) warmUp(t *testing.T) {
	far, _ := r.try(t, patterns["Update"])
	require.NoError(t, far.order(t.Context()))
}

// requestsOf counts the trial's requests during call.
func (tr *trial) requestsOf(call func()) (n int) {
	tr.network.CutDuring(forwarder.Cut{At: func(request []byte) bool {
		if tr.sent(request) {
			n++
		}
		return false
	}}, call)
	return n
}
