package engine

import (
	"errors"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/engine/recovery"
)

// asSalvage destroys the headers of the store that r replaces, and makes r salvage it.
func asSalvage(t *testing.T, r backup.Restore) backup.Restore {
	t.Helper()
	content, err := os.ReadFile(r.To)
	require.NoError(t, err)
	clear(content[:2*os.Getpagesize()])
	require.NoError(t, os.WriteFile(r.To, content, 0o600))
	r.From, r.Make = "", func(path string) error {
		_, err := recovery.SalvageToReplace(t.Context(), r.To, path)
		return err
	}
	return r
}

// After the last step, the old journal lies next to the new file, which must not be taken to need it.
func TestSalvageKilledAtEachStep(t *testing.T) {
	t.Parallel()
	eachRestoreStep(t, stepReplaced, func(t *testing.T, r backup.Restore, step int) {
		r = asSalvage(t, r)
		killRestore(t, r, step)
		if step == stepReplaced {
			require.Equal(t, "ab", keysAt(t, r.To, true))
			require.Empty(t, namesFrom(t, r.To+"*.idem-new-"))
		}
		_, err := r.Run(t.Context())
		require.NoError(t, err)
		require.Equal(t, "ab", keysAt(t, r.To, false))
		require.Empty(t, namesFrom(t, r.To+"*.idem-new-"))
	})
}

func TestFailedSalvageLeavesNothing(t *testing.T) {
	t.Parallel()
	r, rejected := asSalvage(t, pendingRestore(t)), errors.New("rejected")
	before, salvage := namesFrom(t, r.To), r.Make
	r.Make = func(path string) error { return errors.Join(salvage(path), rejected) }
	_, err := r.Run(t.Context())
	require.ErrorIs(t, err, rejected)
	require.Equal(t, before, namesFrom(t, r.To))
}

// A verdict on the old file must not replace the one that another call has put in its place.
func TestSalvageAfterAnother(t *testing.T) {
	t.Parallel()
	r := asSalvage(t, pendingRestore(t))
	r.Stamp = backup.Stamp(r.To)
	_, err := r.Run(t.Context())
	require.NoError(t, err)
	_, err = r.Run(t.Context())
	require.ErrorIs(t, err, ErrLocked)
}
