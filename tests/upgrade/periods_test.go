package upgrade_test

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// periodic leaves a period with one completed and one failed item. A replay resumes that period with one more item, and then runs all
// three in the next one. No replay can resume an hour, whose name includes the zone's offset, or a boot.
func (c idemctl) periodic(unit, zone string) func(*stored.Run) {
	lastDay := time.Date(2027, time.January, 31, 12, 0, 0, 0, time.UTC) // of a week and of a month
	return func(r *stored.Run) {
		each := func(localTime time.Time, items string) {
			cmd := c.command("each", "--scope", r.Key.ID, "--once-per", unit, "--tz", zone, "--", "sh", "-c", itemScript, "{}")
			cmd.Env = append(cmd.Env, "ZONEINFO="+zoneDirectory(r, zone, localTime))
			observeCommand(r, cmd, items)
		}
		if r.Writing {
			each(lastDay, "done\nbroken\n")
			return
		}
		const items = "done\nbroken\nnew\n"
		each(lastDay, items)
		each(lastDay.AddDate(0, 0, 1), items)
		c.observe(r, "", "ls", "--scope", r.Key.ID+"@*", "--kind", "run", "-o", "name")
	}
}

// zoneDirectory returns a directory for ZONEINFO that redefines a zone, so that its clocks now show localTime. Periods follow the wall
// clock, which a test cannot set. The file (RFC 8536) has one offset, of at most 68 years, and no transitions.
func zoneDirectory(r *stored.Run, zone string, localTime time.Time) string {
	const abbreviation = "FIX\x00"
	file := append([]byte("TZif"), make([]byte, 16+4*4)...) // version 1, reserved bytes and four counts of zero
	file = binary.BigEndian.AppendUint32(file, 1)
	file = binary.BigEndian.AppendUint32(file, uint32(len(abbreviation)))
	file = binary.BigEndian.AppendUint32(file, uint32(time.Until(localTime)/time.Second))
	file = append(file, "\x00\x00"+abbreviation...)

	dir := r.TempDir()
	path := filepath.Join(dir, zone)
	require.NoError(r, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(r, os.WriteFile(path, file, 0o600))
	return dir
}
