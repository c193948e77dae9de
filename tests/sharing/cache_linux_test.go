package sharing_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/tests/internal/hook"
)

// board is a file with numbers that one process writes and the others read.
type board struct{ *os.File }

// The numbers of a board.
const (
	begun    = iota // the generation of the last change that has begun
	returned        // and of the last one that has returned
	seen            // from here on: the generation that each replayer has replayed from its cache
)

const lastGeneration = 1 << 30

func openBoard(store string) board {
	return board{must(os.OpenFile(store+".board", os.O_CREATE|os.O_RDWR, 0o600))}
}

// get reads a number twice, because a read may overlap with a write.
func (b board) get(slot int) int {
	for {
		var first, second [4]byte
		must(b.ReadAt(first[:], int64(4*slot)))
		must(b.ReadAt(second[:], int64(4*slot)))
		if first == second {
			return int(binary.BigEndian.Uint32(first[:]))
		}
	}
}

func (b board) set(slot, n int) {
	must(b.WriteAt(binary.BigEndian.AppendUint32(nil, uint32(n)), int64(4*slot))) //nolint:gosec // generations are small
}

// generation returns the stored generation, and stores that of the last change if the key is new.
func (b board) generation(ctx context.Context, g *idem.Guard, opts ...idem.CallOption) int {
	opts = append(opts, idem.WithWait(time.Minute))
	return must(idem.Do(ctx, g, key(0), nil, func(context.Context, *idem.Attempt) (int, error) { return b.get(begun), nil }, opts...)).Value
}

// replay replays one key without a pause, and fails if the result is older than a change that had returned before the call.
func (t task) replay(ctx context.Context) {
	g, b := must(idem.OpenShared(t.Path, options...)), openBoard(t.Path)
	for last, times := 0, 0; ; times++ {
		least := b.get(returned)
		if least == lastGeneration {
			check(g.Close())
			return
		}
		got := b.generation(ctx, g)
		switch {
		case got < least:
			log.Fatalf("replayed generation %d after %d had returned", got, least)
		case got != last:
			last, times = got, 0
		case times == 2:
			b.set(seen+t.First, got)
		case times%64 == 0:
			time.Sleep(50 * time.Microsecond) // leave a CPU to the other processes
		}
	}
}

// TestCachedReplaysSeeEveryChange changes a key in every way while other processes have its result in their caches.
func TestCachedReplaysSeeEveryChange(t *testing.T) {
	const replayers, generations = 3, 120
	ctx, path := t.Context(), filepath.Join(hook.MemoryDir(t), "idem.db")
	b := openBoard(path)
	defer func() { require.NoError(t, b.Close()) }()
	require.NoError(t, b.Truncate(4*(seen+replayers)))

	changes := []func(s idem.Store, generation int){
		func(s idem.Store, _ int) { // as purge does
			check(s.Delete(ctx, key(0), must(s.Get(ctx, key(0))).Version))
		},
		func(s idem.Store, generation int) { // as resolve does
			rec := must(s.Get(ctx, key(0)))
			rec.Value = []byte(strconv.Itoa(generation))
			must(s.Swap(ctx, rec.Version, rec))
		},
		func(s idem.Store, _ int) { // as run --force does
			g := must(idem.New(s))
			b.generation(ctx, g, idem.WithForce())
			check(g.Close())
		},
	}
	visitor, sharer := config, hook.WithJournal(config)
	idem.Internal.Opening(&visitor).Visitor, sharer.KeepOpen = true, true
	resident := must(idem.OpenTransient(ctx, path, sharer))
	defer func() { require.NoError(t, resident.Close()) }()
	closing := func(s interface {
		idem.Store
		io.Closer
	}, change func(idem.Store),
	) {
		change(s)
		check(s.Close())
	}
	writers := []func(change func(idem.Store)){
		func(change func(idem.Store)) { change(resident) },
		func(change func(idem.Store)) { change(resident) }, // again, so that replayers follow its journal
		func(change func(idem.Store)) { closing(must(idem.OpenTransient(ctx, path, config)), change) },
		func(change func(idem.Store)) { closing(must(idem.OpenBoltStore(ctx, path, visitor)), change) },
		func(change func(idem.Store)) { closing(must(idem.OpenBoltStore(ctx, path, config)), change) },
		func(change func(idem.Store)) {
			check(resident.Use(ctx, func(*idem.BoltStore) error { return nil }))
			restore(ctx, path, path+".copy")
			closing(must(idem.OpenBoltStore(ctx, path+".copy", visitor)), change)
			restore(ctx, path+".copy", path)
		},
	}

	ended := make(chan error, replayers)
	for n := range replayers {
		cmd := task{Role: "replayer", Path: path, First: n}.command(ctx)
		require.NoError(t, cmd.Start())
		go func() { ended <- waitFor(cmd) }()
	}
	random := rand.New(rand.NewPCG(1, 2))
	b.set(begun, 1)
	changes[2](resident, 1)
	for generation := 1; generation < generations; {
		for n := 0; n < replayers; {
			select {
			case err := <-ended:
				t.Fatalf("a replayer has ended: %v", err)
			case <-time.After(100 * time.Microsecond):
				if b.get(seen+n) == generation {
					n++
				}
			}
		}
		generation++
		b.set(begun, generation)
		change := changes[random.IntN(len(changes))]
		writers[random.IntN(len(writers))](func(s idem.Store) { change(s, generation) })
		b.set(returned, generation)
	}
	b.set(returned, lastGeneration)
	for range replayers {
		require.NoError(t, <-ended)
	}
}

func waitFor(cmd *exec.Cmd) error {
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%w: %s", err, cmd.Stderr)
	}
	return nil
}

// restore waits while a replayer has the lock of either file.
func restore(ctx context.Context, from, to string) {
	for {
		if _, err := (backup.Restore{From: from, To: to}).Run(ctx); !errors.Is(err, engine.ErrLocked) {
			check(err)
			return
		}
	}
}
