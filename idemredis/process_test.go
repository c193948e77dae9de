package idemredis_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
)

// workerVariable has the test program be a worker on the server with this socket.
const workerVariable = "IDEMREDIS_WORKER"

// heartbeat is that of workers. They may stand still for a moment and live.
const heartbeat = 3 * time.Second

func TestMain(m *testing.M) {
	if socket := os.Getenv(workerVariable); socket != "" {
		work(socket)
		return
	}
	m.Run()
}

const workerKeys = 100

// work runs many keys until their attempts are told to stop, and says how each ended.
func work(socket string) {
	client, err := rueidis.NewClient(smallClient(rueidis.ClientOption{InitAddress: []string{socket}, DialCtxFn: dialSocket, ForceSingleClient: true}))
	if err != nil {
		panic(err)
	}
	store, err := idemredis.Open(context.Background(), client, idemredis.Config{SessionTimeout: heartbeat})
	if err != nil {
		panic(err)
	}
	guard, err := idem.New(store)
	if err != nil {
		panic(err)
	}
	var running sync.WaitGroup
	for i := range workerKeys {
		running.Go(func() {
			_, err := idem.Do(context.Background(), guard, workerKey(i), nil, func(ctx context.Context, _ *idem.Attempt) (string, error) {
				fmt.Println("runs")
				<-ctx.Done()
				fmt.Println("told", errors.Is(context.Cause(ctx), idem.ErrLeaseLost))
				return "from the worker", nil
			})
			fmt.Println("ended", errors.Is(err, idem.ErrNotRecorded))
		})
	}
	running.Wait()
}

func workerKey(i int) idem.Key { return idem.Key{Scope: "worker", ID: fmt.Sprint(i)} }

type worker struct {
	process *os.Process
	lines   *bufio.Scanner
}

// startWorker returns when all keys of the worker run.
func startWorker(t *testing.T, on *server) *worker {
	t.Helper()
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), workerVariable+"="+on.socket())
	command.Stderr = os.Stderr
	output, err := command.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, command.Start())
	t.Cleanup(func() {
		_ = command.Process.Kill()
		_ = command.Wait()
	})
	w := &worker{command.Process, bufio.NewScanner(output)}
	w.expect(t, "runs", workerKeys)
	return w
}

// expect reads until the worker has written the line n times.
func (w *worker) expect(t *testing.T, line string, n int) {
	t.Helper()
	for n > 0 && w.lines.Scan() {
		if got := w.lines.Text(); got == line {
			n--
		} else if strings.Fields(got)[0] == strings.Fields(line)[0] {
			t.Fatalf("the worker says %q, want %q", got, line)
		}
	}
	require.Zero(t, n, "the worker has ended before it said %q", line)
}

// TestProcessKilled: its keys are interrupted within the heartbeat, although their leases run for half a minute more.
func TestProcessKilled(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	store := open(t, server.client(), idemredis.Config{SessionTimeout: heartbeat})
	guard, err := idem.New(store)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	w := startWorker(t, server)
	try := func(i int) error {
		_, err := idem.Do(t.Context(), guard, workerKey(i), nil, func(context.Context, *idem.Attempt) (string, error) {
			t.Error("an interrupted key has run again by itself")
			return "", nil
		}, idem.WithWait(20*time.Second))
		return err
	}
	_, err = idem.Do(t.Context(), guard, workerKey(0), nil, func(context.Context, *idem.Attempt) (string, error) { return "", nil })
	require.ErrorIs(t, err, idem.ErrInProgress)

	killed := time.Now()
	require.NoError(t, w.process.Kill())
	var waiting sync.WaitGroup
	for i := range workerKeys {
		waiting.Go(func() {
			if err := try(i); !errors.Is(err, idem.ErrInterrupted) {
				t.Errorf("Do(%q) = %v, want ErrInterrupted", workerKey(i), err)
			}
		})
	}
	waiting.Wait()
	require.Less(t, time.Since(killed), 20*time.Second, "a lease is 30s long, and was renewed in the last 10s")
	t.Logf("all keys were known to be interrupted after %s", time.Since(killed).Round(time.Millisecond))
}

// TestProcessPaused: others take its keys over. When it goes on, its functions are told, and its results are refused.
func TestProcessPaused(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	store := open(t, server.client(), idemredis.Config{SessionTimeout: heartbeat})
	policy := idem.API
	policy.OnInterrupted = idem.Rerun()
	guard, err := idem.New(store, idem.WithPolicy(policy))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	w := startWorker(t, server)
	require.NoError(t, w.process.Signal(syscall.SIGSTOP))
	for i := range workerKeys {
		res, err := idem.Do(t.Context(), guard, workerKey(i), nil, func(context.Context, *idem.Attempt) (string, error) {
			return "from the other", nil
		}, idem.WithWait(20*time.Second))
		require.NoError(t, err)
		require.Equal(t, "from the other", res.Value)
	}
	require.NoError(t, w.process.Signal(syscall.SIGCONT))
	w.expect(t, "told true", workerKeys)
	w.expect(t, "ended true", 1)
	for i := range workerKeys {
		rec, err := store.Get(t.Context(), workerKey(i))
		require.NoError(t, err)
		require.Equal(t, `"from the other"`, string(rec.Value))
	}
}
