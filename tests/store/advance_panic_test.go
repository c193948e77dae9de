package store_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

func TestOutcomeIsNotReportedIfItsWritePanics(t *testing.T) {
	var events []idem.EventKind
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithObserver(func(e idem.Event) { events = append(events, e.Kind) }))
	require.NoError(t, err)
	commit := idem.WithCommit(func(context.Context, idem.Record) (idem.Record, error) { panic("commit") })
	require.Panics(t, func() {
		_, _ = batch.Run(t.Context(), g, "s", func(yield func(string) bool) { yield("a") }, idem.IDFor,
			func(context.Context, string) (int, error) { return 0, nil }, batch.With(commit))
	})
	require.NoError(t, g.Close())
	require.Equal(t, []idem.EventKind{idem.EventStoreError}, events)
}
