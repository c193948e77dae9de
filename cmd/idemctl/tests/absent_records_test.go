//go:build unix

package tests

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/migrate"
)

func TestOldFileMentionsTheMigration(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newShop(t)
	path := filepath.Join(s.dir, "old.db")
	target := idem.NewMemoryStore(idem.MemoryConfig{})
	old, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{Secret: target.Secret()})
	require.NoError(t, err)
	both, err := migrate.Move(t.Context(), old, target)
	require.NoError(t, err)
	require.NoError(t, errors.Join(both.Switch(t.Context()), both.Copy(t.Context(), nil), old.Close()))

	for _, args := range [][]string{{"ls"}, {"get", "charge/1"}, {"doctor"}} {
		_, out, errOut := s.run(append(args, "--db", path)...)
		require.Contains(t, out+errOut, "A migration has moved", args)
	}
}

func TestFailuresWithoutARecordAreMentioned(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	path := filepath.Join(s.dir, "released.db")
	g, err := idem.Open(path)
	require.NoError(t, err)
	refused := errors.New("connection refused")
	_, err = idem.Do(t.Context(), g, idem.Key{Scope: "charge", ID: "1"}, nil, func(context.Context, *idem.Attempt) (int, error) { return 0, refused })
	require.ErrorIs(t, err, refused)
	require.NoError(t, g.Close())

	code, _, errOut := s.run("ls", "--state", "failed,retryable", "--db", path)
	require.Zero(t, code, errOut)
	require.Regexp(t, `1 failed call .*\nFor Go programs: .*WithKeepFailure`, errOut)
}
