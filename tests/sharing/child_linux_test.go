package sharing_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/tests/internal/hook"
)

const childEnv = "IDEM_SHARING_CHILD"

var (
	// Small segments make kills land in flushes and merges.
	config = idem.BoltConfig{SegmentBytes: 64 << 10, CacheBytes: 64 << 10, LockTimeout: time.Minute}
	// No lease expires, so only the detection of dead owners can interrupt a key.
	policy  = idem.WithPolicy(idem.Policy{Retention: 24 * time.Hour, Lease: time.Hour})
	options = []idem.Option{idem.WithBolt(config), policy}

	errRetry = errors.New("failed without an effect")
)

// task is what a child process reads from its standard input. It reports to the history on its standard output.
type task struct {
	Role, Path string
	Seed       uint64
	First      int            // the first key that may be new
	Answers    map[int]string // acknowledged before the process started
}

func TestMain(m *testing.M) {
	if os.Getenv(childEnv) == "" {
		os.Exit(m.Run())
	}
	var t task
	check(json.NewDecoder(os.Stdin).Decode(&t))
	log.SetPrefix(t.Role + ": ")
	t.run(context.Background())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func (t task) run(ctx context.Context) {
	visitor := config
	idem.Internal.Opening(&visitor).Visitor, visitor.ReadOnly = true, t.Role != "compact"
	if t.Seed%2 == 0 { // start a journal at the first write
		options = []idem.Option{idem.WithBolt(hook.With(config, engine.Hooks{LogAfter: -1})), policy}
	}
	switch t.Role {
	case "sharer":
		t.work(ctx, must(idem.OpenShared(t.Path, options...)), 1<<(t.Seed%11)) // some exit soon, as commands do
	case "service":
		t.work(ctx, must(idem.Open(t.Path, options...)), 30)
	case "replayer":
		t.replay(ctx)
	case "suspended":
		g := must(idem.OpenShared(t.Path, options...))
		must(idem.Do(ctx, g, key(t.First), nil, func(context.Context, *idem.Attempt) ([]byte, error) {
			check(syscall.Kill(os.Getpid(), syscall.SIGSTOP))
			time.Sleep(time.Hour)
			return nil, nil
		}))
	case "ls":
		check(contains(ctx, must(idem.OpenTransient(ctx, t.Path, visitor)), t.Answers))
	case "compact":
		store := must(idem.OpenBoltStore(ctx, t.Path, visitor))
		must(store.Compact(ctx, nil))
		check(store.Close())
	case "snapshot":
		store := must(idem.OpenBoltStore(ctx, t.Path, visitor))
		snapshot := must(store.Snapshot(ctx))
		data := must(io.ReadAll(snapshot))
		check(errors.Join(snapshot.Close(), store.Close(), os.WriteFile(t.Path+".copy", data, 0o600)))
		check(contains(ctx, must(idem.OpenBoltStore(ctx, t.Path+".copy", visitor)), t.Answers))
	}
}

func key(n int) idem.Key { return idem.Key{Scope: "job", ID: strconv.Itoa(n)} }

// work walks the same keys as every other process, so that claims collide, and revisits earlier ones.
func (t task) work(ctx context.Context, g *idem.Guard, keys int) {
	var callers sync.WaitGroup
	for caller := range 1 + t.Seed%3 {
		callers.Go(func() {
			random := rand.New(rand.NewPCG(t.Seed, caller))
			for n := t.First; n < t.First+keys; n++ {
				call(ctx, g, n, random)
				if random.IntN(4) == 0 {
					call(ctx, g, random.IntN(n+1), random)
				}
			}
		})
	}
	callers.Wait()
	check(g.Close())
}

func call(ctx context.Context, g *idem.Guard, n int, random *rand.Rand) {
	result, err := idem.Do(ctx, g, key(n), nil, func(context.Context, *idem.Attempt) ([]byte, error) {
		value := fmt.Appendf(nil, "%016x", random.Uint64())
		switch random.IntN(24) {
		case 0, 1, 2:
			return nil, errRetry
		case 3:
			fmt.Println(effect, n, failed)
			return nil, idem.Permanent(idem.ErrFailed)
		case 4:
			fmt.Println(effect, n, interrupted)
			return nil, idem.Unknown(idem.ErrInterrupted)
		case 5, 6:
			value = bytes.Repeat(value, 1<<(7+random.IntN(7))) // up to two segments
		case 7:
			defer time.Sleep(20 * time.Millisecond)
		}
		fmt.Println(effect, n, digest(value))
		return value, nil
	})
	if !errors.Is(err, errRetry) && !errors.Is(err, idem.ErrInProgress) {
		fmt.Println(answer, n, must(outcome(result, err)))
	}
}

func digest(value []byte) string { return fmt.Sprintf("%d/%x", len(value), crc32.ChecksumIEEE(value)) }

func outcome(result idem.Result[[]byte], err error) (string, error) {
	switch {
	case errors.Is(err, idem.ErrNotRecorded):
		return "", err
	case errors.Is(err, idem.ErrFailed):
		return failed, nil
	case errors.Is(err, idem.ErrInterrupted):
		return interrupted, nil
	}
	return digest(result.Value), err
}

// contains checks that a scan finds every answer.
func contains(ctx context.Context, store idem.Store, answers map[int]string) error {
	missing := maps.Clone(answers)
	for rec, err := range store.Scan(ctx, idem.Query{}) {
		if err != nil {
			return err
		}
		found := map[idem.State]string{
			idem.Completed: digest(rec.Value), idem.Failed: failed, idem.Interrupted: interrupted, idem.Processing: interrupted,
		}[rec.State]
		if n, err := strconv.Atoi(rec.Key.ID); err == nil && missing[n] == found {
			delete(missing, n)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("acknowledged records are missing or changed: %v", missing)
	}
	return nil
}
