//go:build unix

package runner

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEarliestDeadlineCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		deadline, began := NewDeadline(), time.Now()
		defer deadline.Stop()
		for _, left := range []time.Duration{time.Minute, 3 * time.Second, time.Hour} {
			deadline.EndBefore(began.Add(left))
		}
		<-deadline.done()
		require.Equal(t, 2*time.Second, time.Since(began))
	})
}

// reacting calls itself for each write.
type reacting func(output string)

func (r reacting) Write(p []byte) (int, error) {
	r(string(p))
	return len(p), nil
}

func TestDeadlineShortensGraceThatHasBegun(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	deadline, signals := NewDeadline(), Catch(t.Context())
	defer deadline.Stop()
	defer signals.Stop()
	res, err := Run(ctx, Command{
		Args: sh("trap 'echo stopping' TERM; echo running; while :; do sleep 0.1; done"), Grace: time.Hour, Deadline: deadline,
		Stderr: io.Discard, Stdout: reacting(func(output string) {
			if cancel(); output == "stopping\n" {
				deadline.EndBefore(time.Now())
			}
		}),
	}, signals)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, 137, res.ExitCode)
}
