package opening_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/stored"
)

func TestOrphanedJournalCreatesNoFile(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{".journal", "-wal"} {
		t.Run(suffix, func(t *testing.T) { openBesideOrphans(t, suffix) })
	}
}

func openBesideOrphans(t *testing.T, suffix string) {
	const fixtures = "../upgrade/testdata/451926f2/"
	service := stored.Fixture(t, fixtures+"killed.db-wal.gz")[:4096] // its header identifies a journal
	journals := map[string]struct {
		content []byte
		want    error
	}{
		"of a service":  {service, idem.ErrJournal},
		"shared":        {stored.Fixture(t, fixtures+"shared.db-wal.gz"), idem.ErrJournal},
		"not a journal": {slices.Repeat([]byte("text"), 100), idem.ErrJournal},
		"truncated":     {service[:20], idem.ErrCorrupt},
	}
	for _, w := range ways {
		if !slices.Contains(w.traits, file) {
			continue
		}
		for name, journal := range journals {
			t.Run(w.name+"/"+name, func(t *testing.T) {
				dir := t.TempDir()
				path := filepath.Join(dir, "idem.db")
				require.NoError(t, os.WriteFile(path+suffix, journal.content, 0o600))
				for _, giveUp := range []bool{false, true} {
					_, _, err := w.open(path, idem.BoltConfig{GiveUpJournal: giveUp})
					require.ErrorIs(t, err, journal.want)
				}
				left, err := os.ReadDir(dir)
				require.NoError(t, err)
				require.Len(t, left, 1)
				content, err := os.ReadFile(path + suffix)
				require.NoError(t, err)
				require.Equal(t, journal.content, content)

				require.NoError(t, os.Rename(path+suffix, path+".aside"))
				_, closeGuard, err := w.open(path, idem.BoltConfig{})
				require.NoError(t, err)
				require.NoError(t, closeGuard())
			})
		}
	}
}
