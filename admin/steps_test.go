package admin_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

func TestReleaseChangesTheExpiryOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for field, lasts := range map[string]time.Duration{
		``: time.Hour, `, "retention_seconds": 60`: time.Hour, `, "retention_seconds": 7200`: 2 * time.Hour,
	} {
		a := newAPI(t, admin.Config{})
		_, err := idem.Do(t.Context(), a.guard, idem.Key{Scope: "order", ID: "7"}, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
			_, err := idem.Step(ctx, a, "seat", func(context.Context) (int, error) { return 0, nil })
			return 0, idem.Unknown(errors.Join(err, errors.New("no answer")))
		}, idem.WithRetention(time.Hour))
		require.ErrorIs(t, err, idem.ErrInterrupted)

		status, rec := a.call(t, http.MethodPost, "/v1/settle?key=order/7", `{"verdict": "released", "reason": "r"`+field+`}`)
		require.Equal(t, http.StatusOK, status, rec)
		stored, err := a.guard.Store().Get(t.Context(), idem.Key{Scope: "order", ID: "7"})
		require.NoError(t, err)
		require.WithinDuration(t, time.Now().Add(lasts), stored.OrdinaryExpiry(), 10*time.Minute, field)
	}
}
