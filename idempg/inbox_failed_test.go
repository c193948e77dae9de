package idempg_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
)

func TestInboxImportedFailures(t *testing.T) {
	pool := sharedPool(t)
	store := open(t, pool, idempg.Config{Schema: newSchema(t, pool)})
	in, now := newInbox(t, store, 0), store.Now()
	reference, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	defer func() { require.NoError(t, reference.Close()) }()
	local, err := inbox.New(reference, "queue")
	require.NoError(t, err)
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
		{"interrupted", idem.Interrupted, 0, 0, idem.ErrInterrupted},
		{"processing", idem.Processing, 0, 0, idem.ErrInterrupted},
	} {
		rec := idem.Record{
			Key: idem.Key{Scope: "inbox:queue", ID: c.id}, State: c.state, Kind: kind.Imported, Note: note.Imported(c.status), Attempt: 1,
			CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour), ValueOmitted: 1,
		}
		if c.state == idem.Failed {
			rec.Error = "no"
		}
		if c.state == idem.Processing {
			rec.LeaseUntil = now.Add(-time.Minute)
		}
		_, err := store.Create(t.Context(), rec)
		require.NoError(t, err)
		_, err = reference.Store().Create(t.Context(), rec)
		require.NoError(t, err)
		want, wantErr := local.Handle(t.Context(), c.id, func(context.Context, *idem.Tx) error { return errors.New("the handler ran") })
		outcome, err := in.Handle(t.Context(), c.id, func(context.Context, pgx.Tx) error { return errors.New("the handler ran") })
		require.ErrorIs(t, err, c.err, c.id)
		require.Equal(t, c.outcome, outcome, c.id)
		require.Equal(t, want, outcome, c.id)
		require.Equal(t, fmt.Sprint(wantErr), fmt.Sprint(err), c.id)
	}
}

func TestInboxUnfinishedRecords(t *testing.T) {
	pool := sharedPool(t)
	store := open(t, pool, idempg.Config{Schema: newSchema(t, pool)})
	g, in := guardOn(t, store), newInbox(t, store, 0)
	handle := func(id string) (inbox.Outcome, error) {
		return in.Handle(t.Context(), id, func(context.Context, pgx.Tx) error { return nil })
	}
	rerun := idem.API
	rerun.OnInterrupted = idem.Rerun()
	for id, policy := range map[string]idem.Policy{"resolved": idem.API, "rerun": rerun} {
		key := idem.Key{Scope: "inbox:queue", ID: id}
		_, err := idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (int, error) {
			_, err := handle(id)
			require.ErrorIs(t, err, inbox.ErrBusy)
			return 0, idem.Unknown(errors.New("no answer"))
		}, idem.WithPolicy(policy))
		require.ErrorIs(t, err, idem.ErrInterrupted)
		if id == "resolved" {
			_, err = handle(id)
			require.ErrorIs(t, err, idem.ErrInterrupted)
			_, err = g.Settle(t.Context(), key, idem.NotDone(), "checked")
			require.NoError(t, err)
		}
		for _, want := range []inbox.Outcome{inbox.Handled, inbox.Duplicate} {
			outcome, err := handle(id)
			require.NoError(t, err, id)
			require.Equal(t, want, outcome, id)
		}
	}
}
