//go:build unix

package tests

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestUsedStore runs commands on a store with records in its journal, in runs and in chunks. The results must be correct,
// and equal however the store is reached. Each scenario gets a fresh store, because the first write recovers the journal.
func TestUsedStore(t *testing.T) {
	needs.Time(t)
	if path := os.Getenv(usedServiceVar); path != "" {
		usedService(t, path)
		return
	}
	t.Parallel()
	file := usedFile(t)
	for name, scenario := range map[string]func(*usedStore){
		"read": (*usedStore).read, "purge": (*usedStore).purge, "repair": (*usedStore).repair, "copy": (*usedStore).copy,
		"undo": (*usedStore).undo, "extend": (*usedStore).extend, "erase": (*usedStore).erase, "salvage": (*usedStore).salvage,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var want []fields
			for _, how := range []access{atRest, afterKill, bySocket, byAddr} {
				t.Run(string(how), func(t *testing.T) {
					u := newUsedStore(t, file, how)
					scenario(u)
					listed := u.compare(0, "ls --limit 0")
					if name == "undo" { // an import writes in no fixed order
						maps.DeleteFunc(listed, func(path, _ string) bool { return strings.HasSuffix(path, ".version") })
					}
					info := u.compare(0, "info")
					if u.ranEach {
						delete(info, "version") // it counts writes, and a slow call of each stores the size of its list more often
					}
					u.compare(0, "check")
					if want == nil {
						want = u.results
					}
					for i, got := range u.results {
						assert.Empty(t, got.differences(want[i]), got["command"])
					}
				})
			}
		})
	}
}

func (u *usedStore) read() {
	last := u.compare(0, "get new/last")["version"]
	require.NotEmpty(u.t, last)
	used, err := strconv.Atoi(u.compare(0, "info", "version="+last)["used_bytes"])
	require.NoError(u.t, err)
	require.InDelta(u.t, 1_300_000, used, float64(100*os.Getpagesize()), "free pages are not in use")
	u.run(3, "get old/29")
	require.Contains(u.t, u.run(0, "get old/39 --value"), "journal-only")
	require.NotEmpty(u.t, u.run(0, "ls --kind run.chunk -o name"))
	for _, command := range []string{
		"get old/30", "get new/39", "get run/large", "ls --state interrupted", "ls --state failed,completed --match */3*",
		"ls --after new/35 --limit 30", "ls --kind fsm,table", "stats", "report", "fsm show parcel/new", "outbox stats", "outbox ls --parked",
	} {
		u.compare(0, command)
	}
	u.compare(4, "doctor")
}

func (u *usedStore) purge() {
	const completed = "purge --state completed --older-than 1ns"
	u.compare(0, completed+" -n", "matched=67", "matched_kinds.func=66", "matched_kinds.run=1", "spared_kinds.idem.migrate=1")
	u.compare(0, completed+" -y", "deleted=67")
	require.Empty(u.t, u.run(0, "ls --kind run.chunk -o name"))
	u.compare(0, "purge new/39 old/38 -y", "deleted=2")
	u.compare(0, "purge --state completed,failed,interrupted,retryable -y", "deleted=12")
	u.compare(0, "purge --expired -y", "deleted=0")
	u.compare(0, "purge --kind fsm -y", "deleted=2")
	require.Len(u.t, strings.Fields(u.run(0, "ls -o name")), 5, "two rows, their unique values and the marker")
}

func (u *usedStore) repair() {
	u.run(0, "resolve new/39 --completed --reason charged")
	u.run(0, "resolve old/19 --failed declined --reason asked")
	u.run(0, "resolve new/29 --retry --reason asked")
	require.Equal(u.t, "new/19\nnew/9\nold/9\n", u.run(0, "ls --state interrupted -o name"))
	u.compare(0, "outbox retry old")
	u.compare(0, "outbox drop new -y")
	u.compare(0, "outbox stats", "waiting=1", "parked=0")
	token := u.run(0, "token issue --scope signup")
	u.run(0, "token consume --scope signup "+token)
	u.run(1, "token consume --scope signup "+token)
	require.Equal(u.t, "1", u.parse(u.run(0, "purge --kind token -y -o json"))["deleted"]) // it lists the key, which is random
}

func (u *usedStore) copy() {
	all := u.run(0, "ls --limit 0 -o name")
	export := u.run(0, "export --with-secret=false") // which --addr withholds
	end := export[strings.LastIndex(export, `{"end":`):]
	require.Equal(u.t, u.compare(0, "get new/last")["version"], u.parse(end)["version"])
	require.NoError(u.t, os.WriteFile(filepath.Join(u.dir, "all.jsonl"), []byte(export), 0o600))
	u.compare(0, "verify $DIR/all.jsonl")
	u.run(0, "snapshot $DIR/copy.db --db $DIR/idem.db") // a snapshot contains the secret, which --addr withholds
	u.compare(0, "verify $DIR/copy.db")
	require.Equal(u.t, all, u.run(0, "ls --limit 0 -o name --db $DIR/copy.db"))
	u.run(0, "compact")
	u.compare(0, "purge run/large -y", "deleted=1")
	u.compare(0, "import $DIR/all.jsonl")
	require.Equal(u.t, all, u.run(0, "ls --limit 0 -o name"))
	u.compare(0, "import $DIR/all.jsonl -n --db $DIR/copy.db")
	u.run(1, "import $DIR/all.jsonl --db $DIR/new.db") // its secret would differ
	u.requireLargeReplay()
}

// usedStore runs idemctl on one store and collects the results to compare.
type usedStore struct {
	t       *testing.T
	dir     string
	addr    string // if the store is reached through --addr
	ranEach bool
	results []fields
}

// run returns the output of a command, which must exit with the code.
func (u *usedStore) run(code int, command string) string {
	u.t.Helper()
	args := strings.Fields(command)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "$DIR", u.dir)
	}
	if u.addr != "" && !slices.Contains(args, "--db") {
		args = append(args, "--addr", u.addr)
	}
	env := map[string]string{"IDEM_DB": filepath.Join(u.dir, "idem.db")}
	var out, errOut strings.Builder
	got := cli.Run(u.t.Context(), args, strings.NewReader(""), &out, &errOut, func(name string) string { return env[name] })
	require.Equal(u.t, code, got, "%s: %s", command, &errOut)
	return out.String()
}

// compare runs a command, checks the FIELD=VALUE claims on its JSON, and keeps that for comparison with the other accesses.
func (u *usedStore) compare(code int, command string, claims ...string) fields {
	u.t.Helper()
	f := u.parse(strings.NewReplacer(u.dir, "$DIR", " --addr "+u.addr, "").Replace(u.run(code, command+" -o json")))
	for _, claim := range claims {
		path, want, _ := strings.Cut(claim, "=")
		require.Equal(u.t, want, f[path], "%s: %s", command, path)
	}
	f["command"] = command
	u.results = append(u.results, f)
	return f
}

// fields are the values of a JSON document by their dotted paths.
type fields map[string]string

func (u *usedStore) parse(text string) fields {
	var doc any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	require.NoError(u.t, d.Decode(&doc), text)
	f := fields{}
	f.add("", doc)
	return f
}

func (f fields) add(path string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for name, field := range v {
			f.add(path+"."+name, field)
		}
	case []any:
		for i, element := range v {
			f.add(fmt.Sprint(path, ".", i), element)
		}
	default:
		f[strings.TrimPrefix(path, ".")] = timestamp.ReplaceAllString(fmt.Sprint(v), "TIME")
	}
}

// incidental matches the fields that may differ between accesses.
var incidental = regexp.MustCompile(strings.Join([]string{
	`_ms\b|_ns$|\.seen$|created_per_hour`,              // durations and ages
	`\b(owner|held|holder|path)\b`,                     // the process and its address
	`(bytes|pages|index_entries)$|\b(areas|largest)\.`, // physical layout
	`\b(activity|hours|days|scopes)\.`,                 // call counters, the newest of which a kill loses
	`\bcache_(hits|misses)$`,                           // only a running service has a cache
}, "|"))

// timestamp also matches the versions after an import, which continue from the time in microseconds.
var timestamp = regexp.MustCompile(`^\d{16}$|\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-][\d:]+)`)

func (f fields) differences(want fields) []string {
	var all []string
	for _, side := range []fields{f, want} {
		for path := range side {
			if f[path] != want[path] && !incidental.MatchString(path) {
				all = append(all, fmt.Sprintf("%s is %q, want %q\n", path, f[path], want[path]))
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
