package store_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

// asEarlierRelease turns a killed store into what a release with wal.FormerSuffix leaves.
func asEarlierRelease(t *testing.T, path string) {
	t.Helper()
	inFile(t, path, func(tx *bolt.Tx) error {
		meta, err := format.LoadMeta(checked.Root(tx))
		require.NoError(t, err)
		meta.Set(format.MetaFormat, []byte{0, 0, 0, 3})
		return meta.Put(tx)
	})
	require.NoError(t, os.Rename(path+wal.Suffix, path+wal.FormerSuffix))
}

// twoJournals is a killed store whose key "new" is only in the journal own. The journal other is
// from the session before, which wrote the key "old".
type twoJournals struct{ path, own, other string }

var bothKeys = map[string]string{"old": "completed v", "new": "completed v"}

func killedTwice(t *testing.T) twoJournals {
	t.Helper()
	live, path := faultPath(t), faultPath(t)
	for _, key := range []string{"old", "new"} {
		s := openFault(t, live, hook.WithJournal(idem.BoltConfig{}))
		_, err := s.Create(t.Context(), completed(key, "v"))
		require.NoError(t, err)
		copyStore(t, s, path)
		require.NoError(t, s.Close())
		if key == "old" {
			require.NoError(t, os.Rename(path+wal.Suffix, path+wal.FormerSuffix))
		}
	}
	return twoJournals{path, path + wal.Suffix, path + wal.FormerSuffix}
}

// eachJournalName runs a test with each name as that of the journal that the file needs.
func eachJournalName(t *testing.T, test func(*testing.T, twoJournals)) {
	t.Parallel()
	t.Run(wal.Suffix, func(t *testing.T) { test(t, killedTwice(t)) })
	t.Run(wal.FormerSuffix, func(t *testing.T) {
		k := killedTwice(t)
		require.NoError(t, os.Rename(k.other, k.path+".aside"))
		asEarlierRelease(t, k.path)
		require.NoError(t, os.Rename(k.path+".aside", k.own))
		test(t, twoJournals{k.path, k.other, k.own})
	})
}

func requireBothKeys(t *testing.T, path string, c idem.BoltConfig) {
	t.Helper()
	s := openFault(t, path, c)
	require.Equal(t, bothKeys, contents(t, s))
	require.NoError(t, s.Close())
}

func requireJournalError(t *testing.T, path, text string, configs ...idem.BoltConfig) {
	t.Helper()
	for _, c := range append(configs, idem.BoltConfig{}, idem.BoltConfig{ReadOnly: true}, idem.Internal.Visitor(idem.BoltConfig{})) {
		_, err := idem.OpenBoltStore(t.Context(), path, c)
		require.ErrorIs(t, err, idem.ErrJournal)
		require.ErrorContains(t, err, text)
	}
}

func TestSQLiteLeavesTheJournalAlone(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "sqlite3")
	k := killedTwice(t)
	require.NoError(t, os.Remove(k.other))
	out, err := exec.CommandContext(t.Context(), "sqlite3", k.path, "SELECT name FROM sqlite_master").CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "not a database")
	requireBothKeys(t, k.path, idem.BoltConfig{})
}

// Earlier releases read formats 1 to 3, and would miss the journal.
func TestFormatNumberWhileTheJournalIsNeeded(t *testing.T) {
	t.Parallel()
	requireNumber := func(path string, want byte) {
		inFile(t, path, func(tx *bolt.Tx) error {
			meta, err := format.LoadMeta(checked.Root(tx))
			require.Equal(t, []byte{0, 0, 0, want}, meta.Get(format.MetaFormat))
			return err
		})
	}
	k, restored := killedTwice(t), faultPath(t)
	requireNumber(k.path, 4)
	_, err := backup.Restore{From: k.path, To: restored}.Run(t.Context())
	require.NoError(t, err)
	requireNumber(restored, 3)
	requireBothKeys(t, k.path, idem.BoltConfig{})
	requireNumber(k.path, 3)
}

func TestRepairKeepsTheNameOfTheJournal(t *testing.T) {
	eachJournalName(t, func(t *testing.T, k twoJournals) {
		inFile(t, k.path, func(tx *bolt.Tx) error {
			meta, err := format.LoadMeta(checked.Root(tx))
			require.NoError(t, err)
			return format.Rewrite(tx, meta, format.RewriteCopies, nil, nil)
		})
		requireBothKeys(t, k.path, idem.BoltConfig{})
	})
}

func TestWriterRemovesBothJournals(t *testing.T) {
	eachJournalName(t, func(t *testing.T, k twoJournals) {
		requireBothKeys(t, k.path, idem.BoltConfig{ReadOnly: true})
		require.FileExists(t, k.own)
		require.FileExists(t, k.other)
		requireBothKeys(t, k.path, idem.BoltConfig{})
		require.NoFileExists(t, k.own)
		require.NoFileExists(t, k.other)
	})
}

// A backup script that copies only one name leaves such a folder.
func TestOutdatedJournalIsNoSubstitute(t *testing.T) {
	eachJournalName(t, func(t *testing.T, k twoJournals) {
		require.NoError(t, os.Remove(k.own))
		requireJournalError(t, k.path, k.own+" is missing")
		_, err := recovery.SalvageToReplace(t.Context(), k.path, faultPath(t))
		require.ErrorIs(t, err, idem.ErrJournal)
	})
}

func TestRecordsUnderTheOtherNameAreKept(t *testing.T) {
	eachJournalName(t, func(t *testing.T, k twoJournals) {
		copyFile(t, k.own, k.other)
		requireJournalError(t, k.path, k.other+" has records")
		require.NoError(t, os.Remove(k.own))
		requireJournalError(t, k.path, "rename it back", idem.BoltConfig{GiveUpJournal: true})
		require.NoError(t, os.Rename(k.other, k.own))
		requireBothKeys(t, k.path, idem.BoltConfig{})
	})
}

func TestSalvageFindsTheJournal(t *testing.T) {
	eachJournalName(t, func(t *testing.T, k twoJournals) {
		salvage := func() {
			to := faultPath(t)
			report, err := recovery.Salvage(t.Context(), k.path, to)
			require.NoError(t, err)
			require.Empty(t, report.Problems)
			requireBothKeys(t, to, idem.BoltConfig{})
		}
		salvage()
		require.NoError(t, os.Rename(k.own, k.other))
		salvage()
	})
}

func TestRestoreSetsBothJournalsAside(t *testing.T) {
	eachJournalName(t, func(t *testing.T, k twoJournals) {
		r := backup.Restore{From: faultFile(t, 1, 10), To: k.path}
		r.Step = func() { // a kill at any step leaves a store that opens
			killed := t.TempDir()
			require.NoError(t, os.CopyFS(killed, os.DirFS(filepath.Dir(k.path))))
			requireSound(t, filepath.Join(killed, filepath.Base(k.path)))
		}
		kept, err := r.Run(t.Context())
		require.NoError(t, err)
		require.Len(t, kept, 3)
		require.NoFileExists(t, k.own)
		require.NoFileExists(t, k.other)
		requireBothKeys(t, kept[0], idem.BoltConfig{})
	})
}
