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
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/outbox"
)

// TestConsumer: consumers of brokers, such as idemnats, know what an inbox here answers. A second delivery waits for the end of the first,
// and a message waits for a server that is away. Neither is a failure.
func TestConsumer(t *testing.T) {
	needs.Time(t)
	s := ownServer(t)
	pool, err := s.connect("")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	in := newInbox(t, open(t, pool, idempg.Config{Schema: newSchema(t, pool)}), 0)
	run, err := inbox.NewConsumer(t.Context(), outbox.WithBackoff(time.Millisecond, 100*time.Millisecond), outbox.WithMaxAttempts(1))
	require.NoError(t, err)
	waits := make(chan error, 1000)
	deliver := func(id string, work func()) (outcome inbox.Outcome, verdict inbox.Verdict) {
		verdict = run.Handle(inbox.Message{
			Handle: func(ctx context.Context) (err error) {
				outcome, err = in.Handle(ctx, id, func(context.Context, pgx.Tx) error { work(); return nil })
				if err != nil {
					waits <- err
				}
				return err
			},
			DeadLetter: func(context.Context, error) error { return errors.New("there should be no dead letter") },
		})
		return outcome, verdict
	}

	running, finish, first := make(chan struct{}), make(chan struct{}), make(chan inbox.Outcome)
	go func() {
		outcome, _ := deliver("busy", func() { close(running); <-finish })
		first <- outcome
	}()
	<-running
	go func() {
		if err := <-waits; !errors.Is(err, inbox.ErrBusy) {
			t.Error(err)
		}
		close(finish)
	}()
	outcome, verdict := deliver("busy", func() {})
	require.Equal(t, inbox.Verdict{}, verdict)
	require.Equal(t, inbox.Duplicate, outcome)
	require.Equal(t, inbox.Handled, <-first)

	for len(waits) > 0 {
		<-waits
	}
	s.crash(t)
	started := make(chan error)
	go func() {
		if err := <-waits; !errors.Is(err, idem.ErrUnavailable) {
			t.Error(err)
		}
		started <- s.Start()
	}()
	outcome, verdict = deliver("away", func() {})
	require.Equal(t, inbox.Verdict{}, verdict)
	require.Equal(t, inbox.Handled, outcome)
	require.NoError(t, <-started)
	require.NoError(t, run.Close())
}
