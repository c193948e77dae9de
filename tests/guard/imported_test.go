package guard_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
)

func TestImportedErrorStatusIsAFailure(t *testing.T) {
	t.Parallel()
	const scope = "inbox:shop"
	type receipt struct{ ID string }
	ctx, errRan := t.Context(), errors.New("it ran")
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	in, err := inbox.New(g, "shop")
	require.NoError(t, err)
	wrap, err := idemhttp.New(g, func(*http.Request) (string, error) { return scope, nil })
	require.NoError(t, err)

	for i, c := range []struct {
		state        idem.State
		status       int
		body         string
		want         error
		wantResponse int
	}{
		{idem.Completed, 201, `{"ID":"1"}`, nil, 201},
		{idem.Completed, 399, `{"ID":"1"}`, nil, 399},
		{idem.Completed, 400, `{"error":"bad"}`, idem.ErrFailed, 400},
		{idem.Completed, 402, `{"error":"declined"}`, idem.ErrFailed, 402},
		{idem.Completed, 402, "", idem.ErrFailed, 402},
		{idem.Completed, 500, "down", idem.ErrFailed, 500},
		{idem.Failed, 0, "down", idem.ErrFailed, 500},
		{idem.Failed, 0, "", idem.ErrFailed, 409},
	} {
		key, now := idem.Key{Scope: scope, ID: strconv.Itoa(i)}, time.Now().UTC().Truncate(time.Second)
		rec := idem.Record{
			Key: key, State: c.state, Kind: kind.Imported, Attempt: 1, Note: note.Imported(c.status), Value: []byte(c.body),
			CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
		}
		if c.body == "" {
			rec.Value, rec.ValueOmitted = nil, 1
		}
		_, err := g.Store().Create(ctx, rec)
		require.NoError(t, err)

		res, err := idem.Do(ctx, g, key, 1, func(context.Context, *idem.Attempt) (receipt, error) { return receipt{}, errRan })
		require.ErrorIs(t, err, c.want, c)
		require.True(t, res.Replayed)
		_, err = idem.DoTx(ctx, g, key, 1, func(context.Context, *idem.Tx) (receipt, error) { return receipt{}, errRan })
		require.ErrorIs(t, err, c.want, c)
		_, err = idem.Func(g, scope, strings.Clone, func(context.Context, string) (receipt, error) { return receipt{}, errRan })(ctx, key.ID)
		require.ErrorIs(t, err, c.want, c)
		_, err = in.Handle(ctx, key.ID, func(context.Context, *idem.Tx) error { return errRan })
		require.ErrorIs(t, err, c.want, c)

		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, "/", http.NoBody)
		r.Header.Set("Idempotency-Key", strconv.Quote(key.ID))
		wrap(http.NotFoundHandler()).ServeHTTP(w, r)
		require.Equal(t, c.wantResponse, w.Code, c)
		if c.status != 0 {
			require.Equal(t, c.body, w.Body.String())
		}

		stored, err := g.Store().Get(ctx, key)
		require.NoError(t, err)
		require.Equal(t, c.state, stored.State, "importing the same file again must not conflict")
	}
}
