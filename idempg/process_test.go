package idempg_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/linear"
)

// works is what a process of its own does for a test, by the value of IDEMPG_WORK. It says when it is at it, and ends with its
// standard input.
var works = map[string]func(ctx context.Context, g *idem.Guard) error{
	"hold a hundred keys":   holdKeys,
	"be told of lost lease": reportLostLease,
	"publish and hang":      publishAndHang,
	"die of an event":       dieOfEvent,
	"change few keys":       changeFewKeys,
}

// process is another process on the same store.
type process struct {
	cmd   *exec.Cmd
	stdin io.Closer
	lines *bufio.Scanner
}

// runWork is what TestMain does in a process that startProcess has started.
func runWork(name string) error {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Getenv("IDEMPG_POOL"))
	if err != nil {
		return err
	}
	defer pool.Close()
	// It keeps no results: how old those may be is another matter.
	store, err := idempg.Open(ctx, pool, idempg.Config{Schema: os.Getenv("IDEMPG_SCHEMA"), CacheBytes: -1, SessionTimeout: brief})
	if err != nil {
		return err
	}
	defer store.Close()
	g, err := idem.New(store)
	if err != nil {
		return err
	}
	return works[name](ctx, g)
}

func startProcess(t *testing.T, work, schema string) *process {
	t.Helper()
	require.Contains(t, works, work)
	program, err := os.Executable()
	require.NoError(t, err)
	p := &process{cmd: exec.Command(program)}
	p.cmd.Env = append(os.Environ(), "IDEMPG_WORK="+work, "IDEMPG_POOL="+sharedPool(t).Config().ConnString(), "IDEMPG_SCHEMA="+schema)
	p.cmd.Stderr = os.Stderr
	p.stdin, err = p.cmd.StdinPipe() // closed with the test, whatever happens
	require.NoError(t, err)
	out, err := p.cmd.StdoutPipe()
	require.NoError(t, err)
	p.lines = bufio.NewScanner(out)
	p.lines.Buffer(nil, 1<<20)
	require.NoError(t, p.cmd.Start())
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
	})
	return p
}

// hears waits for a line of the process and returns what follows the prefix.
func (p *process) hears(t *testing.T, prefix string) string {
	t.Helper()
	require.True(t, p.lines.Scan(), "the process has ended")
	rest, ok := strings.CutPrefix(p.lines.Text(), prefix)
	require.True(t, ok, "%q", p.lines.Text())
	return rest
}

// settled has a store believe that its server has been in use for a while: after a restart nobody is taken for dead.
func settled(t *testing.T, pool *pgxpool.Pool, schema string) {
	t.Helper()
	_, err := pool.Exec(t.Context(), "UPDATE "+pgx.Identifier{schema, "server_starts"}.Sanitize()+" SET used_at = used_at - interval '1 minute'")
	require.NoError(t, err)
}

const heldKeys = 100

func heldKey(i int) idem.Key { return idem.Key{Scope: "held", ID: strconv.Itoa(i)} }

func holdKeys(ctx context.Context, g *idem.Guard) error {
	for i := range heldKeys {
		running := make(chan struct{})
		go func() {
			_, _ = idem.Do(ctx, g, heldKey(i), nil, func(context.Context, *idem.Attempt) (int, error) {
				close(running)
				select {}
			})
		}()
		<-running
	}
	fmt.Println("running")
	_, err := io.Copy(io.Discard, os.Stdin)
	return err
}

// TestKilledProcess: the keys of a process that was killed are interrupted after its session timeout, before their leases end.
func TestKilledProcess(t *testing.T) {
	t.Parallel()
	pool := sharedPool(t)
	schema := newSchema(t, pool)
	g := guardOn(t, open(t, pool, idempg.Config{Schema: schema}))
	settled(t, pool, schema)
	p := startProcess(t, "hold a hundred keys", schema)
	p.hears(t, "running")
	do := func(i int, opts ...idem.CallOption) error {
		_, err := idem.Do(t.Context(), g, heldKey(i), nil, func(context.Context, *idem.Attempt) (int, error) { return i, nil }, opts...)
		return err
	}
	require.ErrorIs(t, do(0), idem.ErrInProgress)
	require.NoError(t, p.cmd.Process.Kill())
	began := time.Now()
	require.ErrorIs(t, do(0, idem.WithWait(idem.UntilDeadline)), idem.ErrInterrupted)
	t.Logf("the first was known to be interrupted after %s", time.Since(began))
	for i := range heldKeys {
		require.ErrorIs(t, do(i), idem.ErrInterrupted)
	}
	require.Less(t, time.Since(began), idem.API.Lease/2, "all of them")
}

var pausedPolicy = idem.Policy{Retention: time.Hour, Lease: idem.MinLease, OnInterrupted: idem.Rerun()}

func reportLostLease(ctx context.Context, g *idem.Guard) error {
	var err error
	for ran := false; !ran; { // the machine may stand still for longer than the lease before
		_, err = idem.Do(ctx, g, order, nil, func(ctx context.Context, _ *idem.Attempt) (string, error) {
			ran = true
			fmt.Println("running")
			<-ctx.Done()
			fmt.Println("told:", errors.Is(context.Cause(ctx), idem.ErrLeaseLost))
			for { // also if the lease was lost before anybody has taken over
				if rec, err := g.Store().Get(context.Background(), order); err != nil || rec.State == idem.Completed {
					return "first", err
				}
				time.Sleep(10 * time.Millisecond)
			}
		}, idem.WithPolicy(pausedPolicy))
	}
	fmt.Println("refused:", errors.Is(err, idem.ErrNotRecorded) && errors.Is(err, idem.ErrLeaseLost))
	return nil
}

// TestPausedProcess: a process stands still beyond its lease, another one takes its key over, and it goes on.
func TestPausedProcess(t *testing.T) {
	pool := sharedPool(t)
	schema := newSchema(t, pool)
	policy := pausedPolicy
	policy.Lease = idem.API.Lease
	g := guardOn(t, open(t, pool, idempg.Config{Schema: schema}), idem.WithPolicy(policy), idem.WithWait(idem.UntilDeadline))
	p := startProcess(t, "be told of lost lease", schema)
	p.hears(t, "running")
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGSTOP))
	second := func() idem.Result[string] {
		res, err := idem.Do(t.Context(), g, order, nil, func(context.Context, *idem.Attempt) (string, error) { return "second", nil })
		require.NoError(t, err)
		require.Equal(t, "second", res.Value)
		return res
	}
	require.False(t, second().Replayed)
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGCONT))
	require.Equal(t, "true", p.hears(t, "told: "))
	require.Equal(t, "true", p.hears(t, "refused: "))
	require.True(t, second().Replayed)
}

// changeFewKeys says what its clients did and saw.
func changeFewKeys(ctx context.Context, g *idem.Guard) error {
	fmt.Println("ready")
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil { // until all are
		return err
	}
	clients := linear.Clients{First: 4 * os.Getpid(), Count: 4, Calls: 150, Keys: 4, Now: func() int64 { return time.Now().UnixNano() }}
	history, err := clients.Run(ctx, g.Store())
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(history)
}

// TestLinearizable: the clients of three processes see one order of changes.
func TestLinearizable(t *testing.T) {
	schema := newSchema(t, sharedPool(t))
	var all []*process
	for range 3 {
		p := startProcess(t, "change few keys", schema)
		p.hears(t, "ready")
		all = append(all, p)
	}
	for _, p := range all {
		require.NoError(t, p.stdin.Close())
	}
	var history []linear.Call
	for _, p := range all {
		var seen []linear.Call
		require.NoError(t, json.Unmarshal([]byte(p.hears(t, "")), &seen))
		history = append(history, seen...)
	}
	linear.Check(t, history)
}
