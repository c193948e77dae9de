package upgrade_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// A holder is a program that completes one key and holds its file for some time.
type holder struct {
	grace time.Duration // its BoltConfig.Grace
	holds time.Duration
	keeps time.Duration // the grace period that its file has afterwards
}

// holders names the recorded files with and without a grace period.
var holders = map[string]holder{
	"short-program":  {holds: time.Second},
	"service":        {holds: 2 * time.Minute, keeps: 15 * time.Minute},
	"explicit-grace": {grace: 40 * time.Minute, holds: time.Second, keeps: 40 * time.Minute},
}

var (
	heldAt    = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
	hourlyKey = idem.Key{Scope: "case", ID: "hourly"}
)

// open opens a file until the test ends.
func (h holder) open(t *testing.T, path string) *idem.Guard {
	g, err := idem.Open(path, idem.WithBolt(idem.BoltConfig{Grace: h.grace}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return g
}

// hourly calls a key with a retention of an hour. It returns effect if the work ran, and otherwise the stored result.
func hourly(t *testing.T, g *idem.Guard, effect string) string {
	policy := idem.Payments
	policy.Retention, policy.RetryWindow = time.Hour, time.Minute
	work := func(context.Context, *idem.Attempt) (string, error) { return effect, nil }
	res, err := idem.Do(t.Context(), g, hourlyKey, 1, work, idem.WithPolicy(policy))
	require.NoError(t, err)
	return res.Value
}
