package tests

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// bulkEach is the batch that owns the records of a bulkSource. An item is the size of its output.
const bulkEach = "each --scope s --file list %s -- head -c {} /dev/zero"

// bulkCommand changes every item of a bulkSource.
type bulkCommand struct {
	name, line string
	imports    bool // it starts without the items; the others leave none that expires soon
	uncounted  bool // it warns of a failure, and prints no count
}

var bulkCommands = []bulkCommand{
	{name: "import of a key list", line: "import list --scope s --retention 30d", imports: true},
	{name: "import of an export", line: "import export --other-secret", imports: true},
	{name: "purge", line: "purge --scope s --yes"},
	{name: "extend", line: "extend --scope s --retention 90d --yes"},
	{name: "renewal", line: fmt.Sprintf(bulkEach, "--keep-listed --retention 90d"), uncounted: true},
}

// bulkSource is a store of completed items, with their list and their export.
type bulkSource struct {
	dir   string
	items int
}

// newBulkSource imports scattered keys, and runs one further item for each size of an output.
func newBulkSource(t *testing.T, keys int, outputs ...int) bulkSource {
	s := newShop(t)
	var list []byte
	for i := range uint64(keys) {
		list = fmt.Appendf(list, "key-%032x\n", i*0x9e3779b97f4a7c15)
	}
	s.importKeys(string(list), "--scope", "s", "--retention", "30d")
	for _, size := range outputs {
		list = fmt.Appendln(list, size)
	}
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "list"), list, 0o600))
	if len(outputs) > 0 { // otherwise the export has only the items, so that its counts are theirs
		s.exits(0, strings.Fields(fmt.Sprintf(bulkEach, "--retention 30d"))...)
	}
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "export"), []byte(s.exits(0, "export")), 0o600))
	s.exits(0, "compact") // so that changes need more space
	return bulkSource{s.dir, keys + len(outputs)}
}

// shopFor returns a store in which the command has all of its work to do.
func (b bulkSource) shopFor(t *testing.T, c bulkCommand) *shop {
	s := newShop(t)
	require.NoError(t, os.CopyFS(s.dir, os.DirFS(b.dir)))
	path := filepath.Join(s.dir, "idem.db")
	require.NoError(t, os.Chmod(path, 0o600))
	if c.imports {
		require.NoError(t, os.Remove(path))
	} else { // a full disk would reject the record of the batch's command
		s.exits(0, strings.Fields(fmt.Sprintf(bulkEach, "--retention 30d"))...)
	}
	s.exits(0, "run", "--key", "first", "--", "true")
	return s
}

// changed checks the store, and counts the items that the command has changed.
func (b bulkSource) changed(s *shop, c bulkCommand) int {
	s.exits(0, "check")
	soon := strings.Count(s.exits(0, "ls", "--scope", "s", "--expires-within", "60d", "--limit", "0", "-o", "name"), "\n")
	if c.imports {
		return soon
	}
	return b.items - soon
}

// runOnFullDisk runs idemctl with the store on a private disk that has little space left.
func (s *shop) runOnFullDisk(freeKiB int, line string) (code int, errOut string) {
	const script = `mkdir disk; mount -t tmpfs -o size=8m,mode=700 tmpfs disk; mv idem.db disk
		head -c "$0"k /dev/zero >disk/free; cat /dev/zero >disk/filler 2>/dev/null || rm disk/free
		trap 'mv disk/idem.db* .' EXIT
		IDEM_DB=disk/idem.db idemctl "$@"`
	flags := "-m"
	if os.Geteuid() != 0 {
		flags = "-rm"
	}
	c := s.startProgram("unshare", append([]string{flags, "sh", "-ec", script, strconv.Itoa(freeKiB)}, strings.Fields(line)...)...)
	code, _ = c.end(s.t)
	return code, c.err.String()
}

func TestBulkCountsOnAFullDisk(t *testing.T) {
	needs.Time(t)
	needs.Mounts(t)
	t.Parallel()
	source := newBulkSource(t, 8000)
	for _, c := range bulkCommands {
		t.Run(c.name, func(t *testing.T) {
			s := source.shopFor(t, c)
			code, said := s.runOnFullDisk(256, c.line)
			require.Contains(t, said, "store is full")
			changed := source.changed(s, c)
			require.Positive(t, changed, said)
			require.Less(t, changed, source.items, said)
			if c.uncounted {
				require.Zero(t, code, said)
				require.Contains(t, said, "not all listed items were renewed")
			} else {
				require.Equal(t, 1, code, said)
				require.Contains(t, strings.ReplaceAll(said, ",", ""), fmt.Sprintf("stopped after %d of %d", changed, source.items))
			}

			s.exits(0, strings.Fields(c.line)...)
			require.Equal(t, source.items, source.changed(s, c), "a rerun with enough space completes the change")
		})
	}
}

// syncsPerHold counts the syncs from each call of flock to the next in the output of strace.
func syncsPerHold(trace string) (syncs []int) {
	for hold := range strings.SplitSeq(trace, "flock(") {
		syncs = append(syncs, strings.Count(hold, "sync("))
	}
	return syncs
}

// runJobsDuring runs one job after another until the child has succeeded, and returns their keys.
func (s *shop) runJobsDuring(c *child) (keys []string) {
	ended := make(chan error, 1)
	go func() { ended <- c.Wait() }()
	for {
		key := fmt.Sprint("job-", len(keys))
		s.exits(0, "run", "--lock-timeout", "30s", "--scope", "jobs", "--key", key, "--", "true")
		keys = append(keys, "jobs/"+key)
		select {
		case err := <-ended:
			require.NoError(s.t, err, c.err)
			return keys
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// The jobs have a generous timeout, because the machine may be busy. The bound on syncs shows that the default is enough, and load
// can only shorten a turn by that measure.
func TestBulkLetsJobsRunOnASlowDisk(t *testing.T) {
	needs.Time(t)
	needs.Programs(t, "strace")
	t.Parallel()
	const (
		slowly    = "-f --seccomp-bpf -o trace -e trace=flock,fdatasync,fsync -e inject=fdatasync,fsync:delay_exit=100000 idemctl --lock-timeout 1m "
		mostSyncs = 12
	)
	source := newBulkSource(t, 8000, 20_000_000, 20_000_001)
	for _, c := range bulkCommands {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := source.shopFor(t, c)
			jobs := s.runJobsDuring(s.startProgram("strace", strings.Fields(slowly+c.line)...))
			recorded := s.exits(0, "ls", "--scope", "jobs", "--state", "completed", "--limit", "0", "-o", "name")
			require.ElementsMatch(t, jobs, strings.Fields(recorded))
			require.Equal(t, source.items, source.changed(s, c))

			trace, err := os.ReadFile(filepath.Join(s.dir, "trace"))
			require.NoError(t, err)
			longest := slices.Max(syncsPerHold(string(trace)))
			t.Logf("%d jobs; at most %d syncs under one lock", len(jobs), longest)
			require.Positive(t, longest)
			require.LessOrEqual(t, longest, mostSyncs)
		})
	}
}
