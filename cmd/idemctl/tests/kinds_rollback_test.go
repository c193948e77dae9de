//go:build unix

package tests

import (
	"cmp"
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const rollbackWarning = "(?i)used tokens can work again, and table rows, their\\sversions and\\sstate machines go back"

func TestRestoreWarnsAboutData(t *testing.T) {
	t.Parallel()
	c := newCollection(t, false)
	c.must("snapshot %s", c.file("snapshot"))
	c.requireEffects() // uses the token
	c.close()
	for _, flags := range []string{"--help", "--dry-run", "--dry-run -o json", ""} {
		require.Regexp(t, rollbackWarning, c.must("restore %s %s", c.file("snapshot"), flags))
	}
	c.requireEffects() // the token works again

	c.close()
	require.NoError(t, os.Remove(c.path))
	require.Regexp(t, rollbackWarning, c.must("restore %s", c.file("snapshot")), "without the old store")
}

func TestReplaceWarnsAboutData(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	c := newCollection(t, false)
	require.Regexp(t, rollbackWarning, c.must("help import"))
	for _, r := range c.records {
		export := c.file(r.name)
		key, err := idem.ParseKey(r.key)
		require.NoError(t, err)
		scope := key.Scope
		if r.kind == "table.unique" { // it is exported with its row
			scope = r.name
		}
		c.must("export --scope %s %s", scope, export)
		require.NotRegexp(t, rollbackWarning, c.must("import %s --on-conflict replace", export), "nothing differs")
		c.alter(key)
		require.NotRegexp(t, rollbackWarning, c.must("import %s --on-conflict skip", export))
		c.alter(key) // skip has repaired a unique entry
		for _, flags := range []string{"--dry-run", "--dry-run -o json", ""} {
			said := c.must("import %s --on-conflict replace %s", export, flags)
			if slices.Contains([]string{"token", "table", "table.unique", "fsm"}, r.kind) || r.name == "steps" || r.name == "saga" {
				require.Regexp(t, rollbackWarning, said, r.name)
			} else {
				require.NotRegexp(t, rollbackWarning, said, r.name)
			}
		}
	}
	c.requireEffects()
}

// alter makes a record differ from its export.
func (s *site) alter(key idem.Key) {
	s.t.Helper()
	s.use(func(ctx context.Context, store *idem.BoltStore) error {
		rec, err := store.Get(ctx, key)
		require.NoError(s.t, err)
		rec.State, rec.Resume, rec.Steps, rec.Note = idem.Completed, false, nil, "changed"
		_, err = store.Swap(ctx, rec.Version, rec)
		return err
	})
}

// version returns the highest version that the store has issued.
func (s *site) version() (version uint64) {
	s.t.Helper()
	s.use(func(ctx context.Context, store *idem.BoltStore) error {
		info, err := store.Info(ctx)
		version = info.Version
		return err
	})
	return version
}

// TestUndoSkipsVersionsOnlyElsewhere imports the backup of a purge into each relative of its store.
func TestUndoSkipsVersionsOnlyElsewhere(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, c := range map[string]struct {
		served bool
		// destination runs before the purge. It returns nil for the store itself.
		destination func(*collection) *site
		skips       bool
	}{
		"the same file":    {destination: func(*collection) *site { return nil }},
		"the same service": {served: true, destination: func(*collection) *site { return nil }},
		"a restored snapshot": {skips: true, destination: func(c *collection) *site {
			to := newSite(c.t, "closed")
			c.must("snapshot %s", c.file("snapshot"))
			to.run(0, "restore "+c.file("snapshot"))
			to.insert("1", "ann") // its version is now above that of the backup
			return to
		}},
		"an older copy": {skips: true, destination: func(c *collection) *site {
			to := newSite(c.t, "closed")
			file, err := os.ReadFile(c.path)
			require.NoError(c.t, err)
			require.NoError(c.t, os.WriteFile(to.path, file, 0o600))
			c.insert("1", "ann")
			return to
		}},
		"another store": {skips: true, destination: func(c *collection) *site {
			c.must("export --with-secret %s", c.file("export"))
			return newSite(c.t, "closed").importing(c.file("export"))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from := newCollection(t, c.served)
			if c.served {
				var err error
				from.served, err = from.guard.BoltStore()
				require.NoError(t, err)
			}
			to := cmp.Or(c.destination(from), from.site)
			from.must("purge completed/1 --yes --backup %s", from.file("undo"))
			skipped := uint64(time.Now().UnixMicro()) + format.RestoredVersions
			to.run(0, "import --on-conflict skip "+from.file("undo"))
			require.Equal(t, c.skips, to.version() >= skipped)
			require.GreaterOrEqual(t, to.version(), from.version())
			to.run(0, "get completed/1")
		})
	}
}
