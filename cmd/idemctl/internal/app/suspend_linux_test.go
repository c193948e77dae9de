package app

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

const suspendedEnv = "IDEM_TEST_SUSPENDED"

// pressCtrlZ receives SIGTSTP twice while it holds the lock of the file, and calls meanwhile when each suspension is pending.
func pressCtrlZ(t *testing.T, path string, meanwhile func()) {
	_, stop := WithSignals(t.Context())
	defer stop()
	a := &App{Flags: GlobalFlags{DB: path}}
	store, err := a.Open(t.Context(), Write|Create|Shared)
	require.NoError(t, err)
	defer a.Close()
	for range 2 {
		require.NoError(t, store.Use(t.Context(), func(Store) error {
			require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGTSTP))
			for fileCalls.TryRLock() {
				fileCalls.RUnlock()
				runtime.Gosched()
			}
			meanwhile()
			return nil
		}))
	}
}

func TestCtrlZWaitsForTheFile(t *testing.T) {
	for name, tt := range map[string]struct {
		orphaned, resumed bool
		stops             int
	}{
		"suspended": {stops: 2},
		"resumed":   {resumed: true},
		"orphaned":  {orphaned: true},
	} {
		t.Run(name, func(t *testing.T) {
			if path := os.Getenv(suspendedEnv); path != "" {
				pressCtrlZ(t, path, func() {
					if tt.resumed {
						require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGCONT))
					}
				})
				return
			}
			caught := make(chan os.Signal, 1) // so that SIGTSTP is not inherited as ignored
			signal.Notify(caught, syscall.SIGTSTP)
			defer signal.Stop(caught)
			path := filepath.Join(t.TempDir(), "idem.db")
			cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
			cmd.Env = append(os.Environ(), suspendedEnv+"="+path)
			cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: !tt.orphaned, Setsid: tt.orphaned}
			require.NoError(t, cmd.Start())
			defer func() { _ = cmd.Process.Kill() }()
			next := func() (status syscall.WaitStatus) {
				_, err := syscall.Wait4(cmd.Process.Pid, &status, syscall.WUNTRACED, nil)
				require.NoError(t, err)
				return status
			}
			for range tt.stops {
				require.Equal(t, syscall.SIGTSTP, next().StopSignal())
				other, err := idem.OpenBoltStore(t.Context(), path, idem.Internal.Visitor(idem.BoltConfig{LockTimeout: -1}))
				require.NoError(t, err)
				require.NoError(t, other.Close())
				require.NoError(t, cmd.Process.Signal(syscall.SIGCONT))
			}
			require.Zero(t, next().ExitStatus())
		})
	}
}
