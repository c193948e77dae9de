package each

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// It signals its own process, so it can neither run in parallel nor use synctest.
func TestSecondSignalEndsTheWaitForTheFile(t *testing.T) {
	needs.Time(t)
	dir := t.TempDir()
	a, started := appIn(dir, io.Discard), filepath.Join(dir, "started")
	a.WaitAsJob(job.HeldTime)
	f := eachFlags{}
	cmd := newEachCommand(a)
	cmd.ResetFlags()
	f.register(a, cmd)
	require.NoError(t, cmd.ParseFlags([]string{"--scope", "s"}))
	ended := make(chan error, 1)
	go func() {
		ended <- each(t.Context(), a, f, []string{"sh", "-c", `touch "$0"; exec sleep 100`, started, "{}"})
	}()
	require.Eventually(t, func() bool { _, err := os.Stat(started); return err == nil }, time.Minute, 10*time.Millisecond)
	file, err := idem.OpenBoltStore(t.Context(), a.Flags.DB, idem.Internal.Visitor(idem.BoltConfig{LockTimeout: time.Minute}))
	require.NoError(t, err)
	defer func() { require.NoError(t, file.Close()) }()
	require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGTERM))
	time.Sleep(time.Second) // signals in quick succession count as one
	require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGTERM))
	select {
	case err := <-ended:
		var exit *app.ExitError
		require.ErrorAs(t, err, &exit)
		require.Equal(t, 143, exit.Code)
	case <-time.After(job.HeldTime + 25*time.Second):
		t.Fatal("each is still waiting for the file")
	}
}
