package runner

import (
	"context"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// On a busy machine, idemctl can be killed before it returns from starting a command that already has children.
func TestGuardKnowsACommandBeforeItStarts(t *testing.T) {
	t.Parallel()
	const mark = "IDEM_RUN_EARLY=1"
	v := newBatch(t)
	v.reaper.close()
	v.reaper = &reaper{stop: func() {}}
	v.reaper.starting.Lock() // holds up the start
	ended := make(chan error)
	go func() {
		_, err := v.Run(context.WithoutCancel(t.Context()), Command{Args: []string{"true"}, Mark: mark, Stdout: io.Discard, Stderr: io.Discard})
		ended <- err
	}()
	listed := func() bool {
		v.guard.mu.Lock()
		defer v.guard.mu.Unlock()
		return slices.Equal(v.guard.jobs, []string{"0:" + mark})
	}
	require.Eventually(t, listed, 10*time.Second, time.Millisecond)
	v.reaper.starting.Unlock()
	require.NoError(t, <-ended)
	require.Empty(t, v.guard.jobs)
}
