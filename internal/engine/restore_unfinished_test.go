package engine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/backup"
)

// The steps of a restore, in the order in which it calls Step.
const (
	stepCopied = iota + 1
	stepJournalAside
	stepFileAside
	stepReplaced
)

// eachRestoreStep runs a test for each step up to last, with and without hard links.
func eachRestoreStep(t *testing.T, last int, test func(t *testing.T, r backup.Restore, step int)) {
	t.Helper()
	for name, link := range map[string]func(string, string) error{"links": nil, "copies": func(string, string) error { return errors.ErrUnsupported }} {
		for step := stepCopied; step <= last; step++ {
			t.Run(fmt.Sprint(name, "/", step), func(t *testing.T) {
				t.Parallel()
				r := pendingRestore(t)
				r.Link = link
				test(t, r, step)
			})
		}
	}
}

func restoreWithFault(t *testing.T, r backup.Restore, step int, fault func()) error {
	t.Helper()
	r.Step = func() {
		step--
		if step == 0 {
			fault()
		}
	}
	_, err := r.Run(t.Context())
	return err
}

// killRestore releases the locks and cleans nothing up. Unlike asKilled, it preserves hard links.
func killRestore(t *testing.T, r backup.Restore, step int) {
	t.Helper()
	require.PanicsWithValue(t, "killed", func() { _ = restoreWithFault(t, r, step, func() { panic("killed") }) })
}

func namesFrom(t *testing.T, prefix string) []string {
	t.Helper()
	names, err := filepath.Glob(prefix + "*")
	require.NoError(t, err)
	return names
}

// putAndCrash leaves a key in a new journal of the same file.
func putAndCrash(t *testing.T, path, key string) {
	t.Helper()
	keysAt(t, path, false) // closing removes the earlier journal
	db := openJournaled(t, path, nil)
	putNew(t, db, key)
	crashed := asKilled(t, path)
	require.NoError(t, db.Close())
	for _, suffix := range []string{"", ".journal"} {
		content, err := os.ReadFile(crashed + suffix)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path+suffix, content, 0o600))
	}
}

func TestFailedRestoreLeavesNothing(t *testing.T) {
	t.Parallel()
	eachRestoreStep(t, stepFileAside, func(t *testing.T, r backup.Restore, step int) {
		before := namesFrom(t, r.To)
		err := restoreWithFault(t, r, step, func() { require.NoError(t, os.Remove(namesFrom(t, r.To+".idem-new-")[0])) })
		require.ErrorIs(t, err, os.ErrNotExist)
		require.Equal(t, before, namesFrom(t, r.To))
		require.Equal(t, "ab", keysAt(t, r.To, false))
	})
}

func TestKilledRestoreLeavesNoFalseBackup(t *testing.T) {
	t.Parallel()
	eachRestoreStep(t, stepReplaced, func(t *testing.T, r backup.Restore, step int) {
		killRestore(t, r, step)
		putAndCrash(t, r.To, "c")
		kept, err := r.Run(t.Context())
		require.NoError(t, err)

		want, undone := map[string]string{kept[0]: "abc"}, map[string]string{}
		if step == stepReplaced {
			want[kept[0]] = "ac"
		}
		if step == stepReplaced || step == stepFileAside && r.Link != nil {
			want[r.To+".before-restore"] = "ab"
		}
		for _, name := range namesFrom(t, r.To+".before-restore") {
			if !strings.HasSuffix(name, ".journal") {
				_, err := backup.Restore{From: name, To: r.To}.Run(t.Context())
				require.NoError(t, err, name)
				undone[name] = keysAt(t, r.To, true)
			}
		}
		require.Equal(t, want, undone)
	})
}

// After the last step, the live journal is still the one that the old store needs.
func TestRepeatedRestoreKeepsTheOldStore(t *testing.T) {
	t.Parallel()
	eachRestoreStep(t, stepReplaced, func(t *testing.T, r backup.Restore, step int) {
		killRestore(t, r, step)
		_, err := r.Run(t.Context())
		require.NoError(t, err)
		require.Equal(t, "ab", keysAt(t, namesFrom(t, r.To+".before-restore")[0], true))
	})
}

func TestRestoreRemovesOnlyItsSecondNames(t *testing.T) {
	t.Parallel()
	r := pendingRestore(t)
	aside := r.To + ".before-restore"
	require.NoError(t, os.Link(r.To, aside+"-7"))
	require.NoError(t, os.Link(r.To+".journal", aside+"-7.journal"))
	require.NoError(t, os.Link(r.To, aside+"-mine"))

	_, err := backup.Restore{From: aside + "-7", To: r.To}.Run(t.Context())
	require.ErrorIs(t, err, ErrLocked, "a second name is no source")
	require.Len(t, namesFrom(t, aside), 3, "nothing is removed without the lock")

	_, err = r.Run(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{aside, aside + "-mine", aside + ".journal"}, namesFrom(t, aside))
}
