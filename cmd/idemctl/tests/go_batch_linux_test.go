package tests

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	gobatch "github.com/idembolt/idem/batch"
)

// goBatch runs the items a to e in scope s, of which b fails.
func (s *shop) goBatch(opts ...gobatch.Option) {
	g, err := idem.OpenShared(filepath.Join(s.dir, "idem.db"))
	require.NoError(s.t, err)
	items, id := slices.Values([]string{"a", "b", "c", "d", "e"}), func(id string) string { return id }
	_, err = gobatch.Run(s.t.Context(), g, "s", items, id, func(_ context.Context, id string) (string, error) {
		if id == "b" {
			return "", errors.New("busy")
		}
		return id, nil
	}, opts...)
	require.ErrorIs(s.t, err, gobatch.ErrIncomplete)
	require.NoError(s.t, g.Close())
}

func TestGoBatchIsShownAsOneOfEach(t *testing.T) {
	t.Parallel()
	program, shell := newShop(t), newShop(t)
	program.goBatch(gobatch.MaxFailures(1))
	code, _ := shell.startProgram("sh", "-c", `printf '%s\n' a b c d e | idemctl each --scope s --max-failures 1 -- test {} != b`).end(t)
	require.Equal(t, 1, code)
	for _, s := range []*shop{program, shell} {
		for _, args := range [][]string{{"stats", "--scope", "s"}, {"stats"}} {
			require.Regexp(t, `(?s)"done": ?1,\s*"failed": ?1,.*"items": ?5,\s*"not_started": ?3`, s.exits(0, append(args, "-o", "json")...))
		}
		_, report, _ := s.run("report")
		require.Contains(t, report, "batch is unfinished")
	}
}

func TestEachCountsADuplicateOnce(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	code, _ := s.startProgram("sh", "-c", `printf '%s\n' a a a | idemctl each --scope s -- false`).end(t)
	require.Equal(t, 1, code)
	require.Regexp(t, `"failed": ?1,`, s.exits(0, "stats", "--scope", "s", "-o", "json"))
}

// listRows runs a batch whose list has some rows, and then fails unless err is nil.
func (s *shop) listRows(scope string, rows int, listErr error) {
	g, err := idem.OpenShared(filepath.Join(s.dir, "idem.db"))
	require.NoError(s.t, err)
	_, err = gobatch.Run(s.t.Context(), g, scope, failingList(rows, listErr), idem.IDFor, func(context.Context, string) (int, error) { return 0, nil })
	require.ErrorIs(s.t, err, listErr)
	require.NoError(s.t, g.Close())
}

func TestOlderThanSparesTheItemsOfAGoBatch(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.goBatch(gobatch.Limit(2))
	s.rewrite(func(rec *idem.Record) {
		then := rec.UpdatedAt.AddDate(0, 0, -2)
		rec.CreatedAt, rec.StartedAt, rec.UpdatedAt = then, then, then
		if rec.Kind == "each.command" {
			rec.Value = nil
		}
	})
	old := func() string {
		return s.exits(0, "purge", "--dry-run", "--state", "completed", "--older-than", "1d", "-o", "name")
	}
	require.Equal(t, "s/a\n", old())
	s.goBatch()
	require.Empty(t, old())
}
