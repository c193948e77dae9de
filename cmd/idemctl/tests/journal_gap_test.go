//go:build unix

package tests

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/wal"
)

// gapCharges is enough for a service to begin its journal, so that both the file and the journal hold results.
const gapCharges = 24

// TestJournalGapAdvice follows the error's advice, which is also that of docs/recovery.md, and counts the charges that run again.
func TestJournalGapAdvice(t *testing.T) {
	t.Parallel()
	for name, missing := range map[string]int{"the original file": 0, "an outdated copy": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			path := filepath.Join(s.dir, "idem.db")
			writeWithJournalGap(t, path, missing)
			retry := func(want error) int {
				guard, err := idem.Open(path)
				require.NoError(t, err)
				defer func() { require.NoError(t, guard.Close()) }()
				return makeGapCharges(t, guard, want)
			}

			for _, command := range []string{"ls", "check", "compact", "reset-journal --yes", "salvage --in-place"} {
				code, _, errOut := s.run(strings.Fields(command)...)
				require.Equal(t, 1, code, errOut)
				require.Regexp(t, "a generation is missing.*: restore the matching store file; "+
					"only if the file was never replaced or copied back, .*idemctl salvage NEW.*last resort.*reset-journal", errOut)
			}

			code, out, errOut := s.run("salvage", "new.db")
			require.Equal(t, 4, code, errOut)

			code, _, errOut = s.run("restore", "new.db")
			require.Zero(t, code, errOut)
			_, errOut = s.paste(out, "purge --damaged", "--dry-run")
			require.Contains(t, errOut, "lost keys without a surviving record would run again")
			require.Zero(t, retry(idem.ErrCorrupt), "nothing runs before the last step")

			s.paste(out, "purge --damaged", "--yes")
			require.Equal(t, missing, retry(nil))
			code, out, _ = s.run("check")
			require.Zero(t, code, out)
		})
	}
}

// makeGapCharges requests every charge, expects its result or the error want, and returns how many charges ran.
func makeGapCharges(t *testing.T, guard *idem.Guard, want error) (ran int) {
	for i := range gapCharges {
		key := idem.Key{Scope: "charge", ID: strconv.Itoa(i)}
		result, err := idem.Do(t.Context(), guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
			ran++
			return key.ID, nil
		})
		require.ErrorIs(t, err, want, key)
		if want == nil {
			require.Equal(t, key.ID, result.Value)
		}
	}
	return ran
}

// writeWithJournalGap writes the store of a killed service whose journal skips a generation. That
// generation held missing charges: none if it is the empty one that an older journal can skip.
func writeWithJournalGap(t *testing.T, path string, missing int) {
	served := filepath.Join(t.TempDir(), "idem.db")
	guard, err := idem.Open(served)
	require.NoError(t, err)
	defer func() { require.NoError(t, guard.Close()) }()
	require.Equal(t, gapCharges, makeGapCharges(t, guard, nil))
	file, err := os.ReadFile(served)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, file, 0o600))

	journal, err := os.ReadFile(served + wal.Suffix)
	require.NoError(t, err)
	storeID := [16]byte(journal[16:32])
	config := wal.Config{Store: storeID, SegmentBytes: 1 << 16}
	batches, err := wal.Salvage(served+wal.Suffix, storeID[:], 0)
	require.NoError(t, err)
	skipped := 2 * missing // a claim and a result for each
	require.Greater(t, len(batches), skipped)

	log, err := wal.Create(path+wal.Suffix, config, 0)
	require.NoError(t, err)
	log.Switch()
	for _, batch := range batches[skipped:] {
		require.NoError(t, log.Append(batch))
	}
	require.NoError(t, log.Close())
}
