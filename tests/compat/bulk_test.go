//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// prints returns the standard output of a command that must succeed.
func (f sharedFile) prints(program, args string) string {
	var said strings.Builder
	cmd := f.command(program, strings.Fields(args)...)
	cmd.Stderr = &said
	out, err := cmd.Output()
	require.NoError(f, err, "%s: %s", args, &said)
	return string(out)
}

func (f sharedFile) write(name, text string) {
	require.NoError(f, os.WriteFile(filepath.Join(f.dir, name), []byte(text), 0o600))
}

// The newest release opens, checks and replays what each bulk command of the working tree wrote, and continues to write there.
func TestNewestReleaseAfterBulkChanges(t *testing.T) {
	const (
		keys  = 3000 // enough for a sorted run
		batch = "each --scope s --file list --keep-order --fail-fast %s -- sh job {}"
	)
	released, current, runs := buildNewestRelease(t), buildTree(t, "../.."), buildTestdata(t, "../..", "runs")
	rows, list, bodies := []byte("key,result\n"), []byte("large\n"), []byte(nil)
	for i := range uint64(keys) {
		key := fmt.Sprintf("key-%016x", i*0x9e3779b97f4a7c15)
		rows = fmt.Appendf(rows, "%s,\"result %d\n\"\n", key, i)
		list = fmt.Appendln(list, key)
		bodies = fmt.Appendln(bodies, "result", i)
	}

	for name, c := range map[string]struct {
		line     string
		newStore bool
		soon     int // records that expire within 60 days afterwards
	}{
		"import of a key list": {line: "import rows --scope third --retention 30d", soon: 3*keys + 1},
		"import of an export":  {line: "import export", newStore: true, soon: 2*keys + 1},
		"purge":                {line: "purge --scope other --yes", soon: keys + 1},
		"extend":               {line: "extend --scope s --retention 90d --yes", soon: keys},
		"renewal":              {line: fmt.Sprintf(batch, "--keep-listed --retention 90d"), soon: keys},
	} {
		t.Run(name, func(t *testing.T) {
			f := sharedFile{t, t.TempDir()}
			f.write("rows", string(rows))
			f.write("list", "large\n")
			f.write("job", `echo "$1" >>ran; test "$1" = large && seq 800000`) // more than one commit holds
			want := f.prints(current, fmt.Sprintf(batch, "--retention 30d")) + string(bodies)
			f.write("list", string(list))
			f.prints(current, "import rows --scope other --retention 30d")
			f.prints(current, "import rows --scope s --retention 30d")
			require.NotEqual(t, "0", f.prints(runs, ""), "the imports have written no sorted run")
			if c.newStore {
				f.write("export", f.prints(current, "export --with-secret"))
				require.NoError(t, os.Remove(filepath.Join(f.dir, "idem.db")))
			}
			f.prints(current, c.line)

			for _, idemctl := range []string{released, current} {
				f.prints(idemctl, "check")
				soon := f.prints(idemctl, "ls --expires-within 60d --limit 0 -o name")
				require.Equal(t, c.soon, strings.Count(soon, "/key-")+strings.Count(soon, "s/large"))
				got := f.prints(idemctl, fmt.Sprintf(batch, "--replay-output --retention 30d"))
				require.True(t, got == want, "the replay differs: %d bytes, want %d", len(got), len(want))
				f.works(idemctl, "new", job("new", "")...)
				f.prints(idemctl, "compact")
			}
			f.ranOnce("large", "new")
		})
	}
}
