package tests

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// agedShop has one record for each minute of some days, and three large outputs per day.
func agedShop(t *testing.T, days int) *shop {
	s := newShop(t)
	rows := []byte("key,expires_at\n")
	for minute := range days * 24 * 60 {
		rows = fmt.Appendf(rows, "k%06d,%d\n", minute, time.Now().Add(time.Hour).Unix()+60*int64(minute))
	}
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "keys.csv"), rows, 0o600))
	s.exits(0, "import", "keys.csv", "--scope", "run")
	s.batch(0, 3*days, "head -c 300000 /dev/zero")
	s.removeOutputMarks()
	s.exits(137, "run", "--key", "killed", "sh", "-c", "kill -9 $$")
	s.exits(0, "compact") // or every write would merge a part of the backlog of this load
	return s
}

// removeOutputMarks finishes the cleanup after a batch with large outputs. Each call spends a fixed time on it, so what is left
// for the next one depends on the speed of the machine.
func (s *shop) removeOutputMarks() {
	for began := time.Now(); ; {
		s.exits(0, "run", "--key", "cleanup", "true")
		code, marks, errOut := s.run("ls", "run.chunk/storing ", "--kind", "run.chunk", "-o", "name")
		require.Zero(s.t, code, errOut)
		if marks == "" {
			return
		}
		require.Less(s.t, time.Since(began), 5*time.Minute, marks)
	}
}

// pagesRead empties the page cache of a file, and returns how many of its pages use brings back.
func pagesRead(t *testing.T, path string, use func()) int {
	f, err := os.Open(path)
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	cached := func() int {
		out, err := exec.Command("fincore", "--noheadings", "--output", "PAGES", path).Output()
		require.NoError(t, err)
		pages, err := strconv.Atoi(strings.TrimSpace(string(out)))
		require.NoError(t, err)
		return pages
	}
	require.NoError(t, f.Sync())
	require.NoError(t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
	if cached() > 0 {
		needs.Missing(t, "this test needs TMPDIR on a disk")
	}
	use()
	return cached()
}

// largeLeaf is the number of pages in a leaf that holds four chunks of output. The layout of the file differs from run to run, so a
// command may read one such leaf more.
const largeLeaf = 257

func TestOneKeyCostsTheSameInAnOldStore(t *testing.T) {
	needs.Time(t)
	needs.Programs(t, "fincore")
	t.Parallel()
	young, old := agedShop(t, 6), agedShop(t, 60)
	for _, command := range []string{
		"run --key new true", "run --key k000007 true", "get s/7", "ls --limit 100", "ls --scope run --limit 100", "ls s/7 --limit 1", "purge s/7 --yes",
		"resolve run/killed --completed --reason checked", "extend s/8 --retention 90d --yes", "OpenShared",
	} {
		read := func(s *shop) int {
			path := filepath.Join(s.dir, "idem.db")
			return pagesRead(t, path, func() {
				if command != "OpenShared" {
					s.exits(0, strings.Fields(command)...)
					return
				}
				g, err := idem.OpenShared(path)
				require.NoError(t, err)
				_, err = idem.Do(t.Context(), g, idem.Key{Scope: "go", ID: "1"}, nil, func(context.Context, *idem.Attempt) (int, error) { return 1, nil })
				require.NoError(t, err)
				require.NoError(t, g.Close())
			})
		}
		few, many := read(young), read(old)
		t.Logf("%s: %d and %d pages", command, few, many)
		assert.LessOrEqual(t, many, 2*few+largeLeaf, command)
	}
}
