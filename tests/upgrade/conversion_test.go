package upgrade_test

import (
	"context"
	"encoding/binary"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// oldFile is a copy of a store in format 1 or 2.
type oldFile struct {
	*testing.T
	idemctl
}

// Offsets within the state of idem.meta.
const (
	stateTime        = 8
	stateServedUntil = 16
)

// pastDebounce is an age at which the recorded debounce window has expired, but no result.
const pastDebounce = 3 * time.Hour

// age advances times of the state. A journal keeps its own times.
func (f oldFile) age(by time.Duration, offsets ...int) {
	file, err := bolt.Open(f.db, 0o600, nil)
	require.NoError(f, err)
	require.NoError(f, file.Update(func(tx *bolt.Tx) error {
		meta := tx.Bucket([]byte("idem.meta"))
		state := slices.Clone(meta.Get([]byte("state")))
		for _, at := range offsets {
			binary.BigEndian.PutUint64(state[at:], binary.BigEndian.Uint64(state[at:])+uint64(by.Microseconds()))
		}
		return meta.Put([]byte("state"), state)
	}))
	require.NoError(f, file.Close())
}

// content is what reading must not change.
type content struct {
	format   int
	journal  bool
	versions map[idem.Key]uint64 // of the records that outlast the test
}

func (f oldFile) content() content {
	s, err := idem.OpenBoltStore(f.Context(), f.db, idem.BoltConfig{ReadOnly: true})
	require.NoError(f, err)
	defer func() { require.NoError(f, s.Close()) }()
	report, err := s.Check(f.Context())
	require.NoError(f, err)
	require.Empty(f, report.Findings)
	info, err := s.Info(f.Context())
	require.NoError(f, err)
	_, err = os.Stat(f.db + "-wal")
	c := content{info.Format, err == nil, map[idem.Key]uint64{}}
	for rec, err := range s.Scan(f.Context(), idem.Query{OmitValues: true}) {
		require.NoError(f, err)
		if rec.ExpiresAt.After(time.Date(2200, 1, 1, 12, 0, 0, 0, time.UTC)) && rec.Key.Scope != "new" && rec.Key.ID != "new" {
			c.versions[rec.Key] = rec.Version
		}
	}
	return c
}

// eachOldFile runs a test on every recorded store of an earlier format.
func eachOldFile(t *testing.T, program string, test func(oldFile)) {
	for _, name := range []string{"eda1c37/closed", "eda1c37/killed", "ad5e184/closed", "ad5e184/killed"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := oldFile{t, idemctl{program, stored.Unpack(t, "testdata/"+name+".db")}}
			f.age(pastDebounce, stateTime, stateServedUntil)
			test(f)
		})
	}
}

func do(g *idem.Guard, key idem.Key, input any) (idem.Result[string], error) {
	return idem.Do(context.Background(), g, key, input, func(context.Context, *idem.Attempt) (string, error) { return "new", nil })
}

// duplicates are more calls than it takes to begin a journal.
func (f oldFile) duplicates(g *idem.Guard) {
	_, err := idemhttp.New(g, func(*http.Request) (string, error) { return "shop", nil }) // adds its sweep to the janitor
	require.NoError(f, err)
	for range 40 {
		res, err := do(g, idem.Key{Scope: "case", ID: "input-nil"}, nil)
		require.NoError(f, err)
		require.Equal(f, "original", res.Value)
		_, err = g.Store().Create(f.Context(), res.Record)
		require.ErrorIs(f, err, idem.ErrConflict)
	}
	_, err = do(g, idem.Key{Scope: "case", ID: "input-nil"}, "other")
	require.ErrorIs(f, err, idem.ErrMismatch)
	_, err = do(g, idem.Key{Scope: "case", ID: "work-failed"}, nil)
	require.ErrorIs(f, err, idem.ErrFailed)
	_, err = do(g, idem.Key{Scope: "case", ID: "work-unknown"}, nil)
	require.ErrorIs(f, err, idem.ErrInterrupted)
	_, err = do(g, idem.Key{Scope: "case", ID: "running"}, 1)
	require.ErrorIs(f, err, idem.ErrInterrupted)
}

type opener func(path string, opts ...idem.Option) (*idem.Guard, error)

func openTransient(path string, opts ...idem.Option) (*idem.Guard, error) {
	store, err := idem.OpenTransient(context.Background(), path, idem.BoltConfig{})
	if err != nil {
		return nil, err
	}
	return idem.Start(store, opts...)
}

func (f oldFile) with(open opener, use func(*idem.Guard), opts ...idem.Option) {
	g, err := open(f.db, opts...)
	require.NoError(f, err)
	defer func() { require.NoError(f, g.Close()) }()
	use(g)
}

func (f oldFile) withJanitor(open opener, use func(*idem.Guard)) {
	rounds := make(chan error, 1)
	f.with(open, func(g *idem.Guard) {
		use(g)
		for range 3 { // one may have ended before use, and one have begun
			require.NoError(f, <-rounds)
		}
	}, idem.WithJanitor(idem.JanitorConfig{Interval: 10 * time.Millisecond, OnRound: func(_ int, err error) {
		select {
		case rounds <- err:
		default:
		}
	}}))
}

// exits runs a command line, with the items on standard input. A word @ stands for a new file, and SCRIPT for the recorded command.
func (f oldFile) exits(code int, line string, items ...string) {
	args := strings.Fields(line)
	for i, arg := range args {
		switch arg {
		case "@":
			args[i] = f.TempDir() + "/out"
		case "SCRIPT":
			args[i] = plainScript
		}
	}
	cmd := f.command(args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(strings.Join(items, "\n"))
	out, _ := cmd.CombinedOutput()
	require.Equal(f, code, cmd.ProcessState.ExitCode(), "%s: %s", line, out)
}

// use is a way to work on a file. reads must not convert it, and write must.
type use struct{ reads, write func(oldFile) }

func libraryUse(open opener) use {
	return use{
		reads: func(f oldFile) {
			f.with(open, f.duplicates) // Close stands in for the janitor
			f.withJanitor(open, f.duplicates)
		},
		write: func(f oldFile) {
			f.with(open, func(g *idem.Guard) {
				res, err := do(g, idem.Key{Scope: "new", ID: "new"}, nil)
				require.NoError(f, err)
				require.False(f, res.Replayed)
			})
		},
	}
}

func runDuplicates(f oldFile) {
	f.exits(0, "run --key run -- sh -c SCRIPT")
	f.exits(125, "run --key run -- true")
	f.exits(0, "run --key run --silent-replay -- sh -c SCRIPT")
}

func eachDuplicates(f oldFile) {
	f.exits(0, "each --scope run -- echo", "run", "run-large")
	f.exits(76, "each --scope run -- echo", "run-killed")
	f.exits(0, "each --scope run --dry-run -- echo", "new")
}

func inspect(f oldFile) {
	for _, line := range []string{
		"ls", "get run/run", "get run/run-large --run-output", "info", "stats", "report", "metrics", "check", "outbox ls", "outbox stats", "fsm show parcels/1",
		"export @", "snapshot @", "purge --expired --dry-run", "purge --prefix run/ --dry-run",
		"resolve --prefix run/ --retry --reason none --dry-run", "import - --scope new --format list --dry-run",
	} {
		f.exits(0, line, "new")
	}
	f.exits(4, "doctor")
}

func commandUse(reads func(oldFile), write string) use {
	return use{reads, func(f oldFile) { f.exits(0, write, "new") }}
}

// throughService runs commands while a service holds the file.
func throughService(commands ...func(oldFile)) func(oldFile) {
	return func(f oldFile) {
		f.with(idem.Open, func(*idem.Guard) {
			for _, run := range commands {
				run(f)
			}
		}, admin.Socket(admin.Config{}))
	}
}

func TestOnlyWritesConvert(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	test := func(t *testing.T, program string, uses map[string]use) {
		for _, name := range slices.Sorted(maps.Keys(uses)) {
			t.Run(name, func(t *testing.T) {
				eachOldFile(t, program, func(f oldFile) {
					want := f.content()
					require.Less(f, want.format, 3)
					uses[name].reads(f)
					require.Equal(f, want, f.content())
					uses[name].write(f)
					got := f.content()
					delete(got.versions, idem.Key{Scope: "each.command", ID: "run"})
					require.Equal(f, content{format: 3, versions: want.versions}, got)
				})
			})
		}
	}
	test(t, "", map[string]use{
		"Open":           libraryUse(idem.Open),
		"OpenShared":     libraryUse(idem.OpenShared),
		"TransientStore": libraryUse(openTransient),
	})
	t.Run("idemctl", func(t *testing.T) {
		const newRun = "run --key new -- true"
		test(t, buildIdemctl(t), map[string]use{
			"run": commandUse(runDuplicates, newRun),
			"each": {eachDuplicates, func(f oldFile) {
				f.exits(0, "each --scope run -- echo", "new")
				f.exits(125, "each --scope run -- echo changed", "new") // the command was stored after all
			}},
			"inspect": commandUse(inspect, "compact"),
			"service": commandUse(throughService(runDuplicates, eachDuplicates, inspect), newRun),
		})
	})
}

// closedOldFile returns a store of format 2 and the key of its debounce window.
func closedOldFile(t *testing.T) (f oldFile, brief idem.Key) {
	f = oldFile{t, idemctl{db: stored.Unpack(t, "testdata/ad5e184/closed.db")}}
	return f, idem.Key{Scope: "alerts", ID: "disk"}
}

// A program that only replays would otherwise get a new grace period at every start, and never run the work again.
func TestGraceEndsWithoutConversion(t *testing.T) {
	t.Parallel()
	f, key := closedOldFile(t)
	for _, want := range []error{nil, idem.ErrNotFound} {
		f.age(pastDebounce, stateTime)
		f.with(idem.Open, func(g *idem.Guard) {
			_, err := g.Store().Get(t.Context(), key)
			require.ErrorIs(t, err, want)
		})
		require.Equal(t, 2, f.content().format)
	}
}

func TestSweepWaitsForConversion(t *testing.T) {
	t.Parallel()
	f, _ := closedOldFile(t)
	f.age(24*time.Hour+10*time.Second, stateTime, stateServedUntil) // the large response has expired, its chunks have not
	chunks := func(use func(*idem.Guard)) (n int) {
		f.withJanitor(idem.Open, func(g *idem.Guard) {
			_, err := idemhttp.New(g, func(*http.Request) (string, error) { return "shop", nil })
			require.NoError(t, err)
			use(g)
		})
		f.with(idem.Open, func(g *idem.Guard) {
			for _, err := range g.Store().Scan(t.Context(), idem.Query{Prefix: idemhttp.ChunkKind + "/", OmitValues: true}) {
				require.NoError(t, err)
				n++
			}
		})
		return n
	}
	require.NotZero(t, chunks(func(*idem.Guard) {}))
	require.Equal(t, 2, f.content().format)
	require.Zero(t, chunks(func(g *idem.Guard) {
		_, err := do(g, idem.Key{Scope: "new", ID: "new"}, nil)
		require.NoError(t, err)
	}))
}

func TestCountsSurviveWithoutConversion(t *testing.T) {
	t.Parallel()
	f, _ := closedOldFile(t)
	key, replays := idem.Key{Scope: "case", ID: "input-nil"}, uint64(0)
	for _, open := range []opener{idem.Open, idem.OpenShared, openTransient, idem.Open} {
		f.with(open, f.duplicates)
		replays += 40
	}
	libraryUse(idem.Open).write(f)
	rec, err := stored.Open(t, f.db).Store().Get(t.Context(), key)
	require.NoError(t, err)
	require.Equal(t, replays, rec.Replays)
}

func TestExpiryResumesAfterRejectedClaim(t *testing.T) {
	t.Parallel()
	f, _ := closedOldFile(t)
	f.age(pastDebounce, stateTime, stateServedUntil)
	f.with(idem.Open, func(g *idem.Guard) {
		_, err := do(g, idem.Key{Scope: "new", ID: "new"}, nil)
		require.ErrorIs(t, err, idem.ErrFull)
	}, idem.WithBolt(idem.BoltConfig{MaxRecords: 1}))
	removed, err := stored.Open(t, f.db).Store().Expire(t.Context(), 100)
	require.NoError(t, err)
	require.Zero(t, removed, "Close left expired records in a full store")
}
