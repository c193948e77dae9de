package tests

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// startBatch starts each on the file "list". The script gets an item as $0, and its effect follows.
func (s *shop) startBatch(script string, flags ...string) *child {
	command := []string{"--", "sh", "-c", script + "; echo $0 >>effects", "{}"}
	return s.start(slices.Concat([]string{"each", "--scope", "b", "-a", "list"}, flags, command)...)
}

// requireOnce waits for the batches, and finds one effect and one completed record for each item.
func (s *shop) requireOnce(t *testing.T, batches ...*child) {
	t.Helper()
	for _, batch := range batches {
		code, _ := batch.end(t)
		require.Zero(t, code, batch.err.String())
	}
	require.ElementsMatch(t, s.lines("list"), s.lines("effects"))
	code, out, said := s.run("ls", "--scope", "b", "--state", "completed", "--limit", "0", "-o", "name")
	require.Zero(t, code, said)
	require.Len(t, strings.Fields(out), len(s.lines("list")))
}

func TestBatchesOutlastRestartsOfTheService(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const perRestart = 40
	restarts := torture.Size(24, 4)
	for _, stop := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		t.Run(stop.String(), func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.shell(t, "seq "+strconv.Itoa(restarts*perRestart)+" >list")
			// Each restart admits more items, so that the batches are busy during all of them.
			gated := "until [ -e gate$(($0 / " + strconv.Itoa(perRestart) + ")) ]; do sleep 0.05; done"
			flags := []string{"-j8", "--wait", "5m", "--lock-timeout", "10m"}
			batches := []*child{s.startBatch(gated, flags...), s.startBatch(gated, flags...)}
			for i := range restarts {
				service := s.start(append([]string{"--lock-timeout", "30s"}, idleProxy...)...)
				s.awaitService(t)
				s.shell(t, "touch gate"+strconv.Itoa(i))
				require.Eventually(t, func() bool { return len(s.lines("effects")) > i*perRestart+perRestart/4 }, time.Minute, time.Millisecond)
				require.NoError(t, service.Process.Signal(stop))
				service.end(t)
			}
			s.shell(t, "touch gate"+strconv.Itoa(restarts))
			s.requireOnce(t, batches...)
		})
	}
}

// lossyAnswers makes every call, but answers only every third of a kind for each key.
type lossyAnswers struct {
	*idem.BoltStore
	mu    sync.Mutex
	calls map[string]int
}

func (s *lossyAnswers) Unwrap() []idem.Store { return []idem.Store{s.BoltStore} }

func (s *lossyAnswers) drop(ctx context.Context, kind string, key idem.Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Value(http.ServerContextKey) == nil {
		return // the service's own call
	}
	s.calls[kind+key.String()]++
	if s.calls[kind+key.String()]%3 != 0 {
		panic(http.ErrAbortHandler)
	}
}

func (s *lossyAnswers) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	if key.Scope == "b" { // the service reads other keys to describe itself
		s.drop(ctx, "get", key)
	}
	return s.BoltStore.Get(ctx, key)
}

func (s *lossyAnswers) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	defer s.drop(ctx, "create", rec.Key)
	return s.BoltStore.Create(ctx, rec)
}

func (s *lossyAnswers) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	defer s.drop(ctx, "swap", rec.Key)
	return s.BoltStore.Swap(ctx, version, rec)
}

func TestBatchOutlastsDroppedAnswers(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.shell(t, "seq 8 >list")
	service := s.serveWrapped(t, func(file *idem.BoltStore) idem.Store { return &lossyAnswers{BoltStore: file, calls: map[string]int{}} })
	s.requireOnce(t, s.startBatch("true", "-j4", "--retention", "2d"))
	s.requireOnce(t, s.startBatch("true", "-j4", "--retention", "20d", "--keep-listed"))
	for rec, err := range service.Store().Scan(t.Context(), idem.Query{Prefix: "b/"}) {
		require.NoError(t, err)
		require.Greater(t, time.Until(rec.ExpiresAt), 19*24*time.Hour)
	}
}

// slowClaims keeps the connections of its callers busy.
type slowClaims struct{ *idem.BoltStore }

func (s slowClaims) Unwrap() []idem.Store { return []idem.Store{s.BoltStore} }

func (s slowClaims) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	time.Sleep(200 * time.Millisecond) // the callers are other processes, so synctest cannot advance their clocks
	return s.BoltStore.Create(ctx, rec)
}

func TestBatchesExceedTheConnectionsOfTheSocket(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newShop(t)
	s.shell(t, "seq 160 >list")
	s.serveWrapped(t, func(file *idem.BoltStore) idem.Store { return slowClaims{file} })
	var batches []*child
	for range 6 {
		batches = append(batches, s.startBatch("true", "-j16", "--wait", "5m"))
	}
	s.requireOnce(t, batches...)
}
