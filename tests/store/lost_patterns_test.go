package store_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/lock"
	"github.com/idembolt/idem/saga"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/tests/internal/hook"
	"github.com/idembolt/idem/token"
)

func TestPatternsRejectLostKeys(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), openFault(t, filepath.Join(hook.MemoryDir(t), "idem.db"), idem.BoltConfig{})
	g, err := idem.New(s)
	require.NoError(t, err)
	tokens, err := token.New(s, "form")
	require.NoError(t, err)
	issued, err := tokens.Issue(ctx, "")
	require.NoError(t, err)
	machine, err := fsm.New(s, "order", fsm.Definition{Initial: "new", Transitions: map[string][]string{"new": {"paid"}, "paid": nil}})
	require.NoError(t, err)
	rows, err := table.New[int](s, "row")
	require.NoError(t, err)
	box, err := inbox.New(g, "queue")
	require.NoError(t, err)
	locks, err := lock.New(g, "lock")
	require.NoError(t, err)
	protect, err := idemhttp.New(g, func(*http.Request) (string, error) { return "pay", nil }, idemhttp.FailOpen(true))
	require.NoError(t, err)
	require.NoError(t, idem.Internal.Engine(s).Lose(ctx, format.LostRange{Until: s.Now().Add(time.Hour)}))

	runs := 0
	rejected := func(_ any, err error) { t.Helper(); require.ErrorIs(t, err, idem.ErrCorrupt) }
	rejected(nil, tokens.Consume(ctx, issued.Value, ""))
	rejected(tokens.Inspect(ctx, issued.Value))
	rejected(machine.Start(ctx, "1"))
	rejected(machine.Get(ctx, "1"))
	rejected(machine.Fire(ctx, "1", "paid", nil))
	rejected(rows.Get(ctx, "1"))
	rejected(rows.Insert(ctx, "1", 1))
	rejected(rows.Update(ctx, "1", 1, 1))
	rejected(nil, rows.Delete(ctx, "1", 1))
	for _, failed := range rows.All(ctx, "") {
		err = failed
	}
	rejected(nil, err)
	rejected(nil, s.Update(ctx, func(tx *idem.Tx) error { _, err := tx.Records().Get(ctx, faultKey("1")); return err }))
	rejected(box.Handle(ctx, "1", func(context.Context, *idem.Tx) error { runs++; return nil }))
	rejected(locks.TryLock(ctx, "1"))
	rejected(locks.Lock(ctx, "1"))
	rejected(idem.Do(ctx, g, faultKey("1"), nil, saga.Func(func(context.Context, *saga.Saga) (int, error) { runs++; return 0, nil })))
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil)
	r.Header.Set("Idempotency-Key", "0123456789abcdef")
	protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { runs++ })).ServeHTTP(w, r)
	require.Equal(t, http.StatusServiceUnavailable, w.Code)
	require.Zero(t, runs)
}

func TestSweepKeepsChunksOfLostKeys(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), openFault(t, filepath.Join(hook.MemoryDir(t), "idem.db"), idem.BoltConfig{})
	value := result.Chunks{Kind: "test.chunk", Key: faultKey("1"), Version: 1}
	w := result.NewChunkWriter(s, value, 2*result.ChunkSize, time.Hour)
	w.Add(make([]byte, result.ChunkSize+1))
	_, ok := w.Finish()
	require.True(t, ok)
	keys := []string{value.Key.String()}
	for rec, err := range s.Scan(ctx, idem.Query{}) {
		require.NoError(t, err)
		keys = append(keys, rec.Key.String())
	}
	require.NoError(t, idem.Internal.Engine(s).Lose(ctx, format.LostRange{Keys: keys[:2], Until: s.Now().Add(time.Hour)}))
	require.NoError(t, result.SweepChunks(ctx, s, value.Kind, func(idem.Record) (uint64, bool) { return 1, true }))
	loss, err := idem.ParseKey(idem.Internal.Engine(s).Reader().Loss())
	require.NoError(t, err)
	require.NoError(t, s.Discard(ctx, loss))
	n, err := value.Count(ctx, s)
	require.NoError(t, err)
	require.Equal(t, 2, n)
}
