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
