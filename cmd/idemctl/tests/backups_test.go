//go:build unix

package tests

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
)

// usedSite returns a site with one record.
func usedSite(t *testing.T, how, id string) *site {
	t.Helper()
	s := newSite(t, how)
	s.record(idem.Key{Scope: "a", ID: id}, "")
	return s
}

// requireKept requires a command to exit with 2 and to leave a file as it is.
func (s *site) requireKept(path, command, reason string) {
	s.t.Helper()
	before, err := os.ReadFile(path)
	require.NoError(s.t, err)
	_, said := s.pipe(2, strings.NewReader(""), command)
	require.Contains(s.t, said, reason, command)
	after, err := os.ReadFile(path)
	require.NoError(s.t, err)
	require.True(s.t, bytes.Equal(before, after), command)
}

func TestBackupExportIsWholeByDefault(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"closed", "shared", "socket", "addr"} {
		s := usedSite(t, how, "1")
		s.sell("0", "a")
		for flags, want := range map[string]struct{ secret, buckets bool }{
			"":                             {secret: true, buckets: true},
			"--with-secret":                {secret: true, buckets: true},
			"--with-secret=false":          {buckets: true},
			"--records-only":               {},
			"--records-only --with-secret": {secret: true},
			"--scope a":                    {},
			"--scope a --with-secret":      {secret: true},
		} {
			if want.secret && how == "addr" {
				require.Empty(t, s.run(1, "export "+flags))
				continue
			}
			var h archive.Header
			require.NoError(t, json.NewDecoder(strings.NewReader(s.run(0, "export "+flags))).Decode(&h))
			require.Equal(t, want.secret, h.Secret != nil, "%s: %s", how, flags)
			require.Equal(t, want.buckets, h.Buckets, "%s: %s", how, flags)
		}
	}
}

func TestBackupOfAnotherStoreIsKept(t *testing.T) {
	t.Parallel()
	commands := []string{"snapshot ", "export ", "export --records-only ", "export --scope a "}
	whole := commands[:2]
	for how, usable := range map[string][]string{"closed": commands, "socket": commands, "addr": commands[2:]} {
		own, other := usedSite(t, how, "1"), usedSite(t, how, "2")
		for _, first := range usable {
			file := filepath.Join(t.TempDir(), "backup")
			own.run(0, first+file)
			for _, second := range usable {
				other.requireKept(file, second+file, "another secret")
			}
			for _, second := range usable {
				if slices.Contains(whole, first) && !slices.Contains(whole, second) {
					own.requireKept(file, second+file, "a backup of more")
					continue
				}
				own.run(0, second+file)
				require.NoError(t, os.Remove(file))
				own.run(0, first+file)
			}
		}
	}
}

func TestBackupsAndStoresOutliveOtherOutput(t *testing.T) {
	t.Parallel()
	own, other := usedSite(t, "closed", "1"), usedSite(t, "closed", "2")
	own.run(0, "snapshot "+own.path+".snapshot")
	own.run(0, "export "+own.path+".jsonl")
	for _, file := range []string{other.path, own.path + ".snapshot", own.path + ".jsonl"} {
		own.requireKept(file, "report --html "+file, "name another file")
		own.requireKept(file, "run --db "+own.path+" --key k --result-file "+file+" -- true", "name another file")
	}
}

func TestBackupContinuesInTheNextStore(t *testing.T) {
	t.Parallel()
	for load, from := range map[string]string{"restore ": "snapshot", "import ": "export"} {
		old, next, dir := usedSite(t, "closed", "1"), newSite(t, "closed"), t.TempDir()
		nightly := func(s *site) {
			for _, command := range []string{"snapshot", "export"} {
				s.run(0, command+" "+filepath.Join(dir, command))
			}
		}
		nightly(old)
		next.run(0, load+filepath.Join(dir, from))
		next.record(idem.Key{Scope: "a", ID: "2"}, "")
		nightly(next)
		old.run(0, "restore "+filepath.Join(dir, "snapshot"))
		old.run(0, "get a/2")
	}
}

func TestBackupReplacesNoOtherStoreWithData(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "backup.db")
	usedSite(t, "closed", "1").run(0, "snapshot "+file)
	records, buckets, empty := usedSite(t, "closed", "2"), newSite(t, "closed"), newSite(t, "closed")
	buckets.sell("0", "a")
	for _, s := range []*site{records, buckets} {
		for _, command := range []string{"restore --dry-run ", "restore "} {
			s.requireKept(s.path, command+file, "is another store")
		}
		require.NoError(t, os.Rename(s.path, s.path+".moved"))
	}
	empty.use(func(context.Context, *idem.BoltStore) error { return nil })
	for _, s := range []*site{records, buckets, empty} {
		s.run(0, "restore "+file)
		s.run(0, "get a/1")
	}
}

func TestVerifyNamesAMissingSecret(t *testing.T) {
	t.Parallel()
	s := usedSite(t, "closed", "1")
	for command, lacks := range map[string]bool{"export": false, "export --records-only": true} {
		_, said := s.pipe(0, strings.NewReader(s.run(0, command)), "verify -")
		require.Equal(t, lacks, strings.Contains(said, "cannot replace a lost store"), command)
	}
}

func TestBackupKeepsItsBuckets(t *testing.T) {
	t.Parallel()
	const withoutBuckets = "export --records-only --with-secret "
	s, file := usedSite(t, "closed", "1"), filepath.Join(t.TempDir(), "backup")
	s.run(0, withoutBuckets+file)
	s.run(0, withoutBuckets+file)
	s.sell("0", "a")
	for _, first := range []string{"export ", "snapshot "} {
		s.run(0, first+file)
		s.requireKept(file, withoutBuckets+file, "a backup of more")
	}
}
