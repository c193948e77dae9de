package tests

import (
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

func TestGoBatchHasTheCountsAndLabelsOfIdemctl(t *testing.T) {
	t.Parallel()
	path, failure := filepath.Join(t.TempDir(), "idem.db"), errors.New("429")
	g, err := idem.OpenShared(path)
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	ends := map[string]error{"b": failure, "c": idem.Permanent(failure), "d": idem.Unknown(failure)}
	run := func(label batch.Option) error {
		_, err := batch.Run(t.Context(), g, "upload", slices.Values([]string{"a", "b", "c", "d", "e", "f"}), idem.IDFor,
			func(_ context.Context, name string) (int, error) { return 1, ends[name] }, batch.Limit(4), label)
		return err
	}
	require.ErrorIs(t, run(batch.Label(func(int) string { return "" })), idem.ErrInvalidInput)
	require.ErrorIs(t, run(batch.Label(func(name string) string { return name + ".jpg" })), batch.ErrIncomplete)

	ask := func(args ...string) []byte {
		out, err := exec.CommandContext(t.Context(), "idemctl", append(args, "--db", path, "-o", "json")...).Output()
		require.NoError(t, err)
		return out
	}
	agree := func(want idem.Counts) {
		counts, err := g.Counts(t.Context(), "upload")
		require.NoError(t, err)
		require.Equal(t, want, counts)
		var stats struct {
			idem.Counts
			List struct {
				Items      int64
				NotStarted int64 `json:"not_started"`
			}
		}
		require.NoError(t, json.Unmarshal(ask("stats", "--scope", "upload"), &stats))
		stats.Listed, stats.NotStarted = stats.List.Items, stats.List.NotStarted
		require.Equal(t, want, stats.Counts)
	}
	agree(idem.Counts{Done: 1, Failed: 2, Interrupted: 1, Retryable: 1, Listed: 6, NotStarted: 2})

	var listed []struct {
		ID, Label string
		State     idem.Status
	}
	require.NoError(t, json.Unmarshal(ask("ls"), &listed))
	require.Len(t, listed, 4)
	for _, item := range listed {
		status, _, err := g.Status(t.Context(), idem.Key{Scope: "upload", ID: item.ID})
		require.NoError(t, err)
		require.Equal(t, item.State, status)
		require.Equal(t, item.ID+".jpg", item.Label)
	}

	require.NoError(t, g.Forget(t.Context(), idem.Key{Scope: "upload", ID: "c"}))
	agree(idem.Counts{Done: 1, Failed: 1, Interrupted: 1, Retryable: 1, Listed: 6, NotStarted: 3})

	pay := func(amounts ...string) {
		_, _ = batch.Run(t.Context(), g, "upload", slices.Values(amounts), func(a string) string { return a[:len(a)-1] },
			func(context.Context, string) (int, error) { return 0, nil }) // the counts show the outcome
	}
	pay("x1", "y1", "z1")
	pay("x2", "y1", "z1", "1") // a changed input, and an empty id
	agree(idem.Counts{Done: 3, Failed: 3, Interrupted: 1, Retryable: 1, Listed: 4})
	require.NoError(t, g.Forget(t.Context(), idem.Key{Scope: "upload", ID: "y"}))
	agree(idem.Counts{Done: 2, Failed: 3, Interrupted: 1, Retryable: 1, Listed: 4, NotStarted: 1})
}
