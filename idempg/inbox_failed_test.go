package idempg_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/imported"
)

func TestInboxImportedFailures(t *testing.T) {
	pool := sharedPool(t)
	store := open(t, pool, idempg.Config{Schema: newSchema(t, pool)})
	in, now := newInbox(t, store, 0), store.Now()
	for _, c := range []struct {
		id      string
		state   idem.State
		status  int
		outcome inbox.Outcome
		err     error
	}{
		{"completed", idem.Completed, 200, inbox.Duplicate, nil},
		{"declined", idem.Completed, 402, 0, idem.ErrFailed},
		{"failed", idem.Failed, 0, 0, idem.ErrFailed},
	} {
		rec := idem.Record{
			Key: idem.Key{Scope: "inbox:queue", ID: c.id}, State: c.state, Kind: imported.Kind, Note: imported.Note(c.status), Attempt: 1,
			CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour), ValueOmitted: 1,
		}
		if c.state == idem.Failed {
			rec.Error = "no"
		}
		_, err := store.Create(t.Context(), rec)
		require.NoError(t, err)
		outcome, err := in.Handle(t.Context(), c.id, func(context.Context, pgx.Tx) error { return errors.New("the handler ran") })
		require.ErrorIs(t, err, c.err, c.id)
		require.Equal(t, c.outcome, outcome, c.id)
	}
}
