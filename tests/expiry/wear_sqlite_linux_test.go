package expiry_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// Syncs are off, because only the bytes are measured.
const sqliteSetup = `
PRAGMA journal_mode = WAL;
PRAGMA synchronous = OFF;
CREATE TABLE IF NOT EXISTS records (key TEXT PRIMARY KEY, expires_at INTEGER, result TEXT) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS expiry ON records (expires_at);
`

// sqliteRunner is a Python program that runs a script on a database. It keeps a SQLite driver out of this module's dependencies.
const sqliteRunner = `
import sqlite3, sys
db = sqlite3.connect(sys.argv[1])
db.executescript(open(sys.argv[2]).read())
db.close()
`

// sqliteWear returns the bytes per key that SQLite writes in the steady state. Unlike those of idem's journal, the writes of
// its log are not rounded up to blocks. SQLite uses WAL mode and an index on the expiry.
func sqliteWear(b *testing.B, load wearLoad) float64 {
	needs.Programs(b, "python3")
	dir := b.TempDir()
	db, script := filepath.Join(dir, "sqlite.db"), filepath.Join(dir, "day.sql")
	_, steady := load.bytesPerKey(func(today int) float64 {
		require.NoError(b, os.WriteFile(script, sqliteDay(load, today), 0o600))
		before := written(b)
		out, err := exec.CommandContext(b.Context(), "python3", "-c", sqliteRunner, db, script).CombinedOutput()
		require.NoError(b, err, "%s", out)
		return written(b) - before // Linux adds the writes of a finished child to those of its parent
	})
	return steady
}

// sqliteDay returns the statements of one day. Each is a commit: the expiry of a step, then the claim and the result of each key.
func sqliteDay(load wearLoad, today int) []byte {
	script := bytes.NewBufferString(sqliteSetup)
	for step := today * load.stepsPerDay(); step < (today+1)*load.stepsPerDay(); step++ {
		now := time.Duration(step) * load.interval
		fmt.Fprintf(script, "DELETE FROM records WHERE expires_at <= %d;\n", now)
		for i := step * load.keys; i < (step+1)*load.keys; i++ {
			fmt.Fprintf(script, "INSERT INTO records VALUES ('%s', %d, NULL);\n", key(i).ID, now+day)
			fmt.Fprintf(script, "UPDATE records SET result = '%0100d' WHERE key = '%s';\n", i, key(i).ID)
		}
	}
	return script.Bytes()
}
