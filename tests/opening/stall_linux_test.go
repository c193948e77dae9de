package opening_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const (
	// childEnv holds the path at which a child opens a store in each way.
	childEnv = "IDEM_STALLING_CHILD"
	// lease leaves a busy machine three seconds to confirm a key.
	lease = 9 * time.Second
)

// stalls are the keys whose work is running when its process is stopped for longer than the lease.
var stalls = []struct {
	id        string
	retention time.Duration
	purged    bool
	want      string
}{
	{"untouched", time.Hour, false, "stepped=true lost=false recorded=true"},
	{"purged", time.Hour, true, "stepped=false lost=true recorded=false"},
	{"expired", idem.MinRetention, false, "stepped=false lost=true recorded=false"},
}

func TestMain(m *testing.M) {
	if path := os.Getenv(childEnv); path != "" {
		stall(path)
		return
	}
	os.Exit(m.Run())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// stall starts all work and stops the process. When that resumes, each function takes a step.
func stall(path string) {
	var running, done sync.WaitGroup
	stopped := make(chan struct{})
	for _, w := range ways {
		g, _, err := w.open(path+w.name, idem.BoltConfig{SegmentBytes: 64 << 10})
		check(err)
		for _, s := range stalls {
			running.Add(1)
			done.Go(func() {
				stepped := false
				_, err := idem.Do(context.Background(), g, key(s.id), nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
					if s.purged {
						check(g.Store().Delete(ctx, a.Key(), a.Version()))
					}
					running.Done()
					<-stopped
					return idem.Step(ctx, a, "next", func(context.Context) (int, error) { stepped = true; return 1, nil })
				}, idem.WithPolicy(idem.Policy{Retention: s.retention, Lease: lease, OnInterrupted: idem.Rerun()})) // only such a claim expires
				fmt.Printf("%s, %s: stepped=%t lost=%t recorded=%t\n", w.name, s.id, stepped, errors.Is(err, idem.ErrLeaseLost), err == nil)
			})
		}
	}
	running.Wait()
	began := time.Now()
	check(syscall.Kill(os.Getpid(), syscall.SIGSTOP))
	time.Sleep(time.Until(began.Add(lease))) // another thread may take the signal
	close(stopped)
	done.Wait()
}

func TestStalledOwner(t *testing.T) {
	t.Parallel()
	needs.Time(t)
	var out strings.Builder
	child := exec.CommandContext(t.Context(), os.Args[0])
	child.Env = append(os.Environ(), childEnv+"="+filepath.Join(t.TempDir(), "idem"))
	child.Stdout, child.Stderr = &out, t.Output()
	require.NoError(t, child.Start())
	var status syscall.WaitStatus
	_, err := syscall.Wait4(child.Process.Pid, &status, syscall.WUNTRACED, nil)
	require.NoError(t, err)
	require.True(t, status.Stopped())
	time.Sleep(lease + time.Second)
	require.NoError(t, child.Process.Signal(syscall.SIGCONT))
	require.NoError(t, child.Wait())
	for _, w := range ways {
		for _, s := range stalls {
			require.Contains(t, out.String(), fmt.Sprintf("%s, %s: %s\n", w.name, s.id, s.want))
		}
	}
}
