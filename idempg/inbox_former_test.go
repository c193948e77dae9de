package idempg_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/convention/naming"
)

func TestInboxFormerMarks(t *testing.T) {
	store, ok := newLedger(t).Store().(*idempg.Store)
	require.True(t, ok)
	in, written := newInbox(t, store, 0), time.Now()
	handle := func(place string, written time.Time) (inbox.Outcome, error) {
		return in.Handle(t.Context(), naming.MessageID(place, written), func(context.Context, pgx.Tx) error { return nil })
	}
	_, err := in.Handle(t.Context(), "orders/0/0", func(context.Context, pgx.Tx) error {
		_, err := handle("orders/0/0", written)
		require.ErrorIs(t, err, inbox.ErrBusy)
		return nil
	})
	require.NoError(t, err)
	for _, tt := range []struct {
		place string
		later time.Duration
		want  inbox.Outcome
	}{
		{"orders/0/0", 0, inbox.Duplicate}, {"orders/0/1", 0, inbox.Handled},
		{"orders/0/0", time.Hour, inbox.Handled}, {"orders/0/0", time.Hour, inbox.Duplicate},
	} {
		outcome, err := handle(tt.place, written.Add(tt.later))
		require.NoError(t, err)
		require.Equal(t, tt.want, outcome, tt)
	}
}
