//go:build record

package upgrade_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// The script "record" runs these steps in the tree of a release.

var release = idemctl{program: os.Getenv("RECORD_IDEMCTL"), db: os.Getenv("RECORD_STORE")}

func TestRecordStore(t *testing.T) {
	stored.Create(t, release.db)
	release.cases().Write(t, nil)
	g := stored.Open(t, release.db)
	stored.Records().Write(t, g)
	stored.FileStore().Write(t, g)
	die(t)
}

// die ends the process without closing the store.
func die(t *testing.T) {
	if t.Failed() {
		os.Exit(1) // closing the guard would wait for the running attempt
	}
	require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGKILL))
}

func TestRecordClose(t *testing.T) { stored.Open(t, release.db) }

func TestRecordAnswers(t *testing.T) {
	release.cases().Record(t, nil, "commands.json")
	g := stored.Open(t, release.db)
	stored.Records().Record(t, g, "records.json")
	stored.FileStore().Record(t, g, "file-store.json")
}

func TestRecordPurge(t *testing.T) {
	stored.Create(t, release.db)
	release.purged().Write(t, nil)
	succeed(t, release.command("purge", "--kind", "run", "--backup", release.db+".jsonl", "--yes"))
}

func TestRecordPurgeAnswers(t *testing.T) {
	succeed(t, release.command("import", release.db+".jsonl"))
	release.purged().Record(t, nil, "backup.json")
}

func TestRecordHolders(t *testing.T) {
	require.NoError(t, os.Mkdir(release.db, 0o700))
	for name, h := range holders {
		h.write(t, filepath.Join(release.db, name+".db"))
	}
}

func (h holder) write(t *testing.T, path string) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(heldAt))
		hourly(t, h.open(t, path), "original")
		time.Sleep(h.holds)
	})
}
