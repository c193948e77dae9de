//go:build unix

package tests

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// collection is a store with a record of every specimen.
type collection struct {
	*site
	guard   *idem.Guard // nil while the file is closed
	records []*sample
}

// sample is the record of a specimen in a collection.
type sample struct {
	specimen
	key    string
	repeat repeat
	want   string // the effects that a repeat must have
}

// newCollection fills a store. A service keeps it open and holds the lock; a closed file has no lock.
func newCollection(t *testing.T, served bool) *collection {
	t.Helper()
	c := &collection{site: newSite(t, "closed")}
	t.Cleanup(c.close)
	c.open()
	for _, s := range specimens {
		if s.name == heldLock && !served {
			continue
		}
		again := s.create(t, c.guard, s.name)
		c.records = append(c.records, &sample{specimen: s, key: s.keyIn(t, c.guard.Store()), repeat: again, want: s.intact})
	}
	if !served {
		c.close()
	}
	return c
}

func (c *collection) open() {
	if c.guard == nil {
		var err error
		c.guard, err = idem.Open(c.path, admin.Socket(admin.Config{}))
		require.NoError(c.t, err)
	}
}

func (c *collection) close() {
	if c.guard != nil {
		require.NoError(c.t, c.guard.Close())
		c.guard = nil
	}
}

// file returns a path alongside the store.
func (c *collection) file(name string) string { return filepath.Join(filepath.Dir(c.path), name) }

// try runs a command whose exit code depends on the record, and returns both of its streams.
func (c *collection) try(format string, args ...any) (code int, said string) {
	var out strings.Builder
	command := append(strings.Fields(fmt.Sprintf(format, args...)), c.flags...)
	code = cli.Run(c.t.Context(), command, strings.NewReader(""), &out, &out, func(string) string { return "" })
	return code, out.String()
}

// must is try for a command that succeeds.
func (c *collection) must(format string, args ...any) (said string) {
	c.t.Helper()
	code, said := c.try(format, args...)
	require.Zero(c.t, code, "%s: %s", fmt.Sprintf(format, args...), said)
	return said
}

// requireEffects repeats the use of every record.
func (c *collection) requireEffects() {
	c.t.Helper()
	c.open()
	want, got := map[string]string{}, map[string]string{}
	for _, r := range c.records {
		want[r.name], got[r.name] = r.want, r.repeat(c.guard)
	}
	require.Equal(c.t, want, got)
}

// treatments run commands on a collection. One that changes a record sets its want.
var treatments = []struct {
	name       string
	closedOnly bool
	apply      func(*collection)
}{
	{name: "reading", apply: readEverything},
	{name: "extend", apply: func(c *collection) {
		for _, r := range c.records {
			code, said := c.try("extend %s --retention 1000d --yes", r.key)
			require.Equal(c.t, r.processing, code != 0, "%s: %s", r.name, said)
		}
	}},
	{name: "resolve --completed", apply: resolveEach("--completed", "")},
	{name: "resolve --failed", apply: resolveEach("--failed", "declined")},
	{name: "resolve --retry", apply: resolveEach("--retry", "")},
	{name: "purge --expired", apply: func(c *collection) { c.must("purge --expired --yes") }},
	{name: "purge by condition", apply: func(c *collection) {
		c.must("purge --since 1d --yes")
		for _, r := range c.records {
			if !r.data && r.resolved == nil { // only unfinished work can be resolved
				r.want = r.deleted
			}
		}
	}},
	{name: "purge by state", apply: func(c *collection) {
		c.must("purge --state interrupted,retryable --yes")
		for _, r := range c.records {
			if r.resolved != nil {
				r.want = r.deleted
			}
		}
	}},
	{name: "purge by key", apply: func(c *collection) {
		for _, r := range c.records {
			code, said := c.try("purge %s --yes", r.key)
			require.Equal(c.t, r.processing, code != 0, "%s: %s", r.name, said)
			if !r.processing {
				r.want = r.deleted
			}
		}
	}},
	{name: "purge --include-processing", apply: func(c *collection) {
		for _, r := range c.records {
			preview := c.must("purge %s --include-processing --dry-run", r.key)
			require.Contains(c.t, preview, r.warning, r.name)
			require.Equal(c.t, !r.data, strings.Contains(preview, runsAgain), preview)
			c.must("purge %s --include-processing --confirm idem.db", r.key)
			r.want = r.deleted
		}
	}},
	{name: "purge --keep-keys by condition", apply: func(c *collection) {
		code, said := c.try("purge --keep-keys --since 1d --yes")
		require.Equal(c.t, 5, code, said)
		require.Contains(c.t, said, "Erased the results of 3 records.")
	}},
	{name: "purge --keep-keys by key", apply: func(c *collection) {
		for _, r := range c.records {
			code, said := c.try("purge %s --keep-keys --yes", r.key)
			remains := r.data || r.resolved != nil // only unfinished work can be resolved
			require.Equal(c.t, remains, code == 5, "%s: %s", r.name, said)
			require.Equal(c.t, remains, strings.Contains(said, r.key+" cannot be erased"), said)
		}
	}},
	{name: "purge and its undo", closedOnly: true, apply: undoPurge},
	{name: "import into the same store", apply: func(c *collection) {
		c.must("export %s", c.file("export"))
		c.must("import %s --on-conflict replace", c.file("export"))
	}},
	{name: "import into a new store", closedOnly: true, apply: func(c *collection) {
		c.must("export --with-secret %s", c.file("export"))
		c.site = newSite(c.t, "closed").importing(c.file("export"))
	}},
	{name: "snapshot and restore", closedOnly: true, apply: func(c *collection) {
		c.must("snapshot %s", c.file("snapshot"))
		c.must("restore %s", c.file("snapshot"))
	}},
	{name: "salvage --in-place", closedOnly: true, apply: func(c *collection) {
		destroyHeaders(c.t, c.path)
		c.must("salvage --in-place")
	}},
	{name: "compact", apply: func(c *collection) { c.must("compact") }},
}

// TestEveryKindWithEveryCommand counts the effects of a retry after each command. A record behaves
// as before, unless the command was asked to change it and said what follows.
func TestEveryKindWithEveryCommand(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for _, treatment := range treatments {
		for access, served := range map[string]bool{"file": false, "socket": true} {
			if served && treatment.closedOnly {
				continue
			}
			t.Run(treatment.name+"/"+access, func(t *testing.T) {
				t.Parallel()
				c := newCollection(t, served)
				treatment.apply(c)
				c.requireEffects()
			})
		}
	}
}

func readEverything(c *collection) {
	for _, command := range []string{"ls", "stats", "info", "report", "report --full", "report --html -", "check", "export -"} {
		c.must("%s", command)
	}
	_, doctor := c.try("doctor")
	require.Contains(c.t, doctor, "1 attempt was interrupted")
	processing, running := c.must("ls --state processing -o name"), 0
	for _, r := range c.records {
		require.Contains(c.t, c.must("get %s", r.key), r.key)
		require.Equal(c.t, r.processing, strings.Contains(processing, r.key), r.name)
		if r.data {
			require.NotContains(c.t, doctor, r.key)
		}
		if r.name == heldLock {
			running++
		}
	}
	c.must("token issue --scope form") // a service follows the records that are written through its socket
	require.Contains(c.t, c.must("metrics"), fmt.Sprintf("\nidem_attempts_in_progress %d\n", running))
	for _, scope := range []string{"unused-token", "intent"} {
		require.NotContains(c.t, strings.ToLower(c.must("report --scope %s", scope)), "running")
	}
}

func resolveEach(flag, argument string) func(*collection) {
	return func(c *collection) {
		for _, r := range c.records {
			code, said := c.try("resolve %s %s %s --reason checked --yes", r.key, flag, argument)
			effects, accepted := r.resolved[flag]
			require.Equal(c.t, accepted, code == 0, "%s: %s", r.name, said)
			if accepted {
				r.want = effects
			}
		}
	}
}

func undoPurge(c *collection) {
	for _, r := range c.records {
		c.must("purge %s --include-processing --confirm idem.db --backup %s", r.key, c.file(r.name))
		c.must("import %s --on-conflict skip", c.file(r.name))
	}
}

// importing imports a file, and returns s.
func (s *site) importing(file string) *site {
	s.t.Helper()
	s.run(0, "import "+file)
	return s
}
