// Package upgrade_test replays the file stores and exports of every release in .ci/recorded.
// The script "record" writes them; internal/testkit/stored explains the method.
package upgrade_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/inspect/kinds"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/stored"
)

const root = "../.."

// eachStore runs a test on a copy of every recorded store. dir holds the answers of its release.
func eachStore(t *testing.T, test func(t *testing.T, db, dir string)) {
	for _, release := range stored.Releases(t, root) {
		for _, ending := range []string{"closed", "killed"} {
			t.Run(release+"/"+ending, func(t *testing.T) {
				t.Parallel()
				dir := "testdata/" + release + "/"
				db := stored.Unpack(t, dir+ending+".db")
				if _, exists := wal.Find(db); ending == "killed" {
					require.True(t, exists, "the fixture lacks its journal")
				}
				test(t, db, dir)
			})
		}
	}
}

func TestLibrary(t *testing.T) {
	t.Parallel()
	eachStore(t, func(t *testing.T, db, dir string) {
		g := stored.Open(t, db)
		var found []string
		if release := filepath.Base(dir); release == stored.FirstRelease || release == stored.SecondRelease {
			found = append(found, "imported", "each.command") // they could not write these kinds
		}
		for rec, err := range g.Store().Scan(t.Context(), idem.Query{}) {
			require.NoError(t, err)
			require.Equal(t, rec.Kind, rec.BuiltinKind(), "%s is not recognized", rec.Key)
			found = append(found, rec.Kind)
		}
		require.Subset(t, found, kinds.Names(), "every kind of record needs a case")
		stored.Records().Verify(t, g, dir+"records.json")
		stored.FileStore().Verify(t, g, dir+"file-store.json")
	})
}

func TestSharedJournal(t *testing.T) {
	t.Parallel()
	const format4 = "format4" // the shared store alone, from the first build that wrote NAME.journal
	for _, release := range append(stored.Releases(t, root, stored.FirstRelease, stored.SecondRelease), format4) {
		for name, open := range map[string]func(*testing.T, string) *idem.Guard{"Open": stored.Open, "OpenShared": openShared} {
			t.Run(release+"/"+name, func(t *testing.T) {
				t.Parallel()
				dir := "testdata/" + release + "/"
				db := stored.Unpack(t, dir+"shared.db")
				require.True(t, engine.HasSharedLog(db))
				stored.Shared().Verify(t, open(t, db), dir+"shared.json")
			})
		}
	}
}

// buildIdemctl returns the path of the working tree's program.
func buildIdemctl(t *testing.T) string {
	needs.Time(t)
	if runtime.GOOS == "windows" {
		t.Skip("the recorded commands need a Unix shell and signals")
	}
	needs.Programs(t, "go", "sh")
	program := filepath.Join(t.TempDir(), "idemctl")
	succeed(t, exec.Command("go", "build", "-o", program, root+"/cmd/idemctl"))
	return program
}

func TestCLI(t *testing.T) {
	t.Parallel()
	program := buildIdemctl(t)
	eachStore(t, func(t *testing.T, db, dir string) {
		old := idemctl{program, db}
		succeed(t, old.command("check"))
		export := filepath.Join(t.TempDir(), "export")
		succeed(t, old.command("export", "--with-secret", export))
		imported := importInto(t, program, export)
		stored.Records().Verify(t, stored.Open(t, imported.db), dir+"records.json")
		succeed(t, old.command("compact"))
		old.cases().Verify(t, nil, dir+"commands.json")
	})
	for _, release := range stored.Releases(t, root, stored.FirstRelease) {
		t.Run(release+"/export", func(t *testing.T) {
			t.Parallel()
			dir, export := "testdata/"+release+"/", filepath.Join(t.TempDir(), "export")
			require.NoError(t, os.WriteFile(export, stored.Fixture(t, dir+"export.jsonl.gz"), 0o600))
			imported := importInto(t, program, export)
			setClock(t, imported.db)
			imported.cases().Verify(t, nil, dir+"commands.json")
			g := stored.Open(t, imported.db)
			stored.Records().Verify(t, g, dir+"records.json")
			if release != stored.SecondRelease {
				stored.FileStore().Verify(t, g, dir+"file-store.json")
			}
		})
	}
}

// withPurgeBackups lists the releases that have purge backups and distinguish a service from a short program.
func withPurgeBackups(t *testing.T) []string {
	return stored.ReleasesSince(t, root, "451926f2")
}

func TestPurgeBackup(t *testing.T) {
	t.Parallel()
	program := buildIdemctl(t)
	for _, release := range withPurgeBackups(t) {
		t.Run(release, func(t *testing.T) {
			dir, backup := "testdata/"+release+"/", filepath.Join(t.TempDir(), "backup")
			require.NoError(t, os.WriteFile(backup, stored.Fixture(t, dir+"backup.jsonl.gz"), 0o600))
			old := idemctl{program, stored.Unpack(t, dir+"purged.db")}
			left, err := old.command("ls", "--kind", "run,each.command", "-o", "name").Output()
			require.NoError(t, err)
			require.Empty(t, string(left))
			succeed(t, old.command("import", backup))
			old.purged().Verify(t, nil, dir+"backup.json")
		})
	}
}

// A key expired while the file was closed. Only the file of a service keeps it, and only for that service's grace period.
func TestGracePeriod(t *testing.T) {
	t.Parallel()
	for _, release := range withPurgeBackups(t) {
		for name, h := range holders {
			t.Run(release+"/"+name, func(t *testing.T) {
				db := stored.Unpack(t, "testdata/"+release+"/"+name+".db")
				synctest.Test(t, func(t *testing.T) {
					time.Sleep(time.Until(heldAt.Add(24 * time.Hour)))
					tool, err := idem.OpenBoltStore(t.Context(), db, idem.BoltConfig{ReadOnly: true})
					require.NoError(t, err)
					rec, err := tool.Get(t.Context(), hourlyKey)
					if h.keeps == 0 {
						require.ErrorIs(t, err, idem.ErrNotFound)
					} else {
						require.NoError(t, err)
						require.Equal(t, h.keeps, rec.GraceUntil.Sub(idem.StoreNow(tool)))
					}
					require.NoError(t, tool.Close())

					g := h.open(t, db)
					if h.keeps > 0 {
						time.Sleep(h.keeps - time.Second)
						require.Equal(t, "original", hourly(t, g, "too early"))
						time.Sleep(2 * time.Second)
					}
					require.Equal(t, "again", hourly(t, g, "again"))
				})
			})
		}
	}
}

// importInto imports an export into a new store.
func importInto(t *testing.T, program, export string) idemctl {
	c := idemctl{program, filepath.Join(needs.SocketDir(t), "db")}
	succeed(t, c.command("import", export))
	return c
}

// setClock moves the clock of a new store to the date of the recorded ones, whose leases would
// otherwise not end.
func setClock(t *testing.T, db string) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)))
		g := stored.Open(t, db)
		time.Sleep(20 * time.Second) // a lease runs only while the store is open
		hourly(t, g, "a write stores the time")
	})
}
