//go:build unix

package tests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// access is how idemctl reaches a store.
type access string

const (
	atRest    access = "at rest"
	afterKill access = "after a kill"
	bySocket  access = "through the socket"
	byAddr    access = "through --addr"
)

// largeRun prints more than fits in one record.
func largeRun() []string {
	return []string{"run", "--key", "large", "--", "sh", "-c", "head -c 1200000 /dev/zero"}
}

// use writes one generation of records: 40 keys, of which 4 failed and 4 were interrupted, a row, a state machine and a
// parked event.
func use(t *testing.T, g *idem.Guard, generation string) {
	ctx := t.Context()
	for i := range 40 {
		outcome := map[int]error{8: idem.Permanent(errors.New("declined")), 9: idem.Unknown(errors.New("no answer"))}[i%10]
		_, err := idem.Do(ctx, g, idem.Key{Scope: generation, ID: fmt.Sprint(i)}, i, func(context.Context, *idem.Attempt) (string, error) {
			return strings.Repeat(generation, 300), outcome
		})
		require.Equal(t, outcome == nil, err == nil, "%v", err)
	}
	s, err := g.BoltStore()
	require.NoError(t, err)
	require.NoError(t, writeEvent(ctx, s, []string{generation, "payload"}))
	require.NoError(t, park(ctx, s, []string{"no broker"}))
	require.NoError(t, writeTable(ctx, s, []string{"rows", generation, `{"receipt":"` + generation + `"}`}))
	require.NoError(t, writeFSM(ctx, s, []string{"parcel/" + generation, "SENT"}))
}

// usedFile returns a closed store with records in the tree, in a run and in chunks, and a migration marker.
func usedFile(t *testing.T) []byte {
	s := newShop(t)
	path := filepath.Join(s.dir, "idem.db")
	store, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{SegmentBytes: 64 << 10})
	require.NoError(t, err)
	_, err = store.Create(t.Context(), idem.Record{ // a real migration would wait for several seconds
		Key: idem.Key{Scope: "migration", ID: "marker"}, State: idem.Completed, Kind: "idem.migrate",
		CreatedAt: store.Now(), ExpiresAt: store.Now().Add(time.Hour),
	})
	require.NoError(t, err)
	g, err := idem.New(store)
	require.NoError(t, err)
	use(t, g, "old")
	require.NoError(t, errors.Join(g.Close(), store.Close()))
	code, _, errOut := s.run(largeRun()...)
	require.Zero(t, code, errOut)

	db, err := engine.Open(t.Context(), path, engine.Config{ReadOnly: true, SegmentBytes: 64 << 10})
	require.NoError(t, err)
	info, err := db.Info(t.Context())
	require.NoError(t, errors.Join(err, db.Close()))
	require.Positive(t, info.Runs)
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	return file
}

// usedServiceVar makes TestUsedStore act as the service of the store that it names.
const usedServiceVar = "IDEM_TEST_USED_STORE"

// usedService adds records to the journal, some of which replace those of a run. Then it prints its address and serves
// until its input ends.
func usedService(t *testing.T, path string) {
	ctx := t.Context()
	s, err := idem.OpenBoltStore(ctx, path, idem.BoltConfig{SegmentBytes: 256 << 10})
	require.NoError(t, err)
	g, err := idem.Start(s, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	use(t, g, "new")
	_, err = g.Settle(ctx, idem.Key{Scope: "old", ID: "29"}, idem.NotDone(), "not charged")
	require.NoError(t, err)
	_, err = g.Settle(ctx, idem.Key{Scope: "old", ID: "39"}, idem.Done("journal-only"), "charged")
	require.NoError(t, err)
	_, err = idem.Do(ctx, g, idem.Key{Scope: "new", ID: "last"}, nil, func(context.Context, *idem.Attempt) (int, error) { return 1, nil })
	require.NoError(t, err)
	api := admin.New(g, admin.Config{ServeBuckets: true})
	server := httptest.NewServer(api)
	fmt.Println(server.URL)
	_, err = io.Copy(io.Discard, os.Stdin)
	server.Close()
	require.NoError(t, errors.Join(err, api.Close(), g.Close()))
}

// newUsedStore runs usedService on a copy of the file, then stops it, kills it or leaves it running.
func newUsedStore(t *testing.T, file []byte, how access) *usedStore {
	u := &usedStore{t: t, dir: needs.SocketDir(t)}
	path := filepath.Join(u.dir, "idem.db")
	require.NoError(t, os.WriteFile(path, file, 0o600))
	self, err := os.Executable()
	require.NoError(t, err)
	service := exec.Command(self, "-test.run=^TestUsedStore$")
	// A killed test binary leaves its temporary files behind.
	service.Env = append(os.Environ(), usedServiceVar+"="+path, "TMPDIR="+u.dir, "GORACE=atexit_sleep_ms=0")
	in, err := service.StdinPipe()
	require.NoError(t, err)
	out, err := service.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, service.Start())
	stop := func() { require.NoError(t, errors.Join(in.Close(), service.Wait())) }
	t.Cleanup(func() {
		if service.ProcessState == nil {
			stop()
		}
	})
	var addr string
	if _, err := fmt.Fscanln(out, &addr); err != nil {
		said, err := io.ReadAll(out)
		require.Failf(t, "the service did not start", "%s %v", said, err)
	}
	for name, want := range map[string]bool{path: false, path + wal.Suffix: true} {
		data, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Equal(t, want, strings.Contains(string(data), "journal-only"), name)
	}
	switch how {
	case atRest:
		stop()
	case afterKill:
		require.NoError(t, service.Process.Kill())
		require.Error(t, service.Wait())
	case byAddr:
		u.addr = addr
	case bySocket:
	}
	return u
}
