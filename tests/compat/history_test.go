//go:build unix

package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// history returns the JSON of a key's failure history, which must have two failures.
func (f sharedFile) history(idemctl, db, key string) string {
	var record struct{ Failures json.RawMessage }
	require.NoError(f, json.Unmarshal([]byte(f.prints(idemctl, "--db "+db+" ls -o jsonl "+key)), &record))
	var history struct{ Count int }
	require.NoError(f, json.Unmarshal(record.Failures, &history))
	require.Equal(f, 2, history.Count, "%s in %s", key, db)
	return string(record.Failures)
}

// A failure history survives an export and an import by either version, and the newest release
// answers from each record that has one as it would without.
func TestNewestReleaseCarriesFailureHistory(t *testing.T) {
	released, current := buildNewestRelease(t), buildTree(t, "../..")
	f := sharedFile{t, t.TempDir()}
	call := func(idemctl, db, line string, want int) {
		cmd := f.command(idemctl, strings.Fields("--db "+db+" run --key "+line+" -- sh job")...)
		out, _ := cmd.CombinedOutput()
		require.Equal(t, want, cmd.ProcessState.ExitCode(), "%s in %s: %s", line, db, out)
	}
	// The error is stored in several parts, which end within characters.
	f.write("job", "echo "+strings.Repeat("é", 90)+" >&2; exit 69")
	for _, line := range []string{"healed", "healed", "failed", "failed --on-failure replay", "retryable", "retryable"} {
		call(current, "source.db", line, 69)
	}
	f.write("job", "echo healing >>ran")
	call(current, "source.db", "healed", 0)

	f.write("job", "echo retrying >>ran")
	versions := map[string]string{"released": released, "current": current}
	var retried []string
	for from, exporter := range versions {
		f.write("export", f.prints(exporter, "--db source.db export --with-secret"))
		for to, importer := range versions {
			db := from + "-" + to + ".db"
			f.prints(importer, "--db "+db+" import export")
			f.prints(importer, "--db "+db+" import export") // finds the same records, not conflicts
			call(released, db, "healed", 0)
			call(released, db, "failed --on-failure replay", 69)
			for _, key := range []string{"run/healed", "run/failed", "run/retryable"} {
				require.JSONEq(t, f.history(current, "source.db", key), f.history(current, db, key), db)
			}
			call(released, db, "retryable", 0)
			retried = append(retried, "retrying")
			f.prints(released, "--db "+db+" check")
		}
	}
	f.ranOnce(append(retried, "healing")...)
}
