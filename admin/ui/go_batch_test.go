package ui_test

import (
	"context"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/batch"
)

func TestBatchOfAProgram(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	_, err := batch.Run(t.Context(), s.guard, "upload", slices.Values([]int{1, 2, 3, 4, 5}), strconv.Itoa,
		func(_ context.Context, n int) (int, error) { return n, nil }, batch.Limit(2))
	require.NoError(t, err)
	require.Contains(t, s.page(t, "batch?scope=upload"), "The last list had 5 items; not started: 3.")
	require.Contains(t, s.page(t, ""), `<h2 id="batches">`)
}

func TestBatchShowsWhatItsLastCallRejected(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	run := func(items ...string) error {
		_, err := batch.Run(t.Context(), s.guard, "upload", slices.Values(items), func(item string) string { return item[1:] },
			func(context.Context, string) (int, error) { return 0, nil })
		return err
	}
	require.NoError(t, run("1edited", "1same"))
	require.ErrorIs(t, run("2edited", "1same", "1"), batch.ErrIncomplete)
	page := s.page(t, "batch?scope=upload")
	require.Contains(t, page, "The last call held back 1 item")
	require.Contains(t, page, "the input no longer matches")
	require.Contains(t, page, "is rejected for its changed input")
	require.Contains(t, s.page(t, "record?key=upload/edited"), "last call rejected this key for a changed input")
	require.Contains(t, s.page(t, "record?key=upload/same"), "Duplicates get the result")
	failed := s.page(t, "records?scope=upload&items=yes&shown=failed")
	require.Contains(t, failed, "edited")
	require.NotContains(t, failed, "upload/same")
}
