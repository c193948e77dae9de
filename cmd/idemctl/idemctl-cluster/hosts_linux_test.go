package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSeveralHosts(t *testing.T) {
	for name, start := range map[string]func(*testing.T) string{"postgres": startPostgres, "redis": startRedis} {
		t.Run(name, func(t *testing.T) {
			db := start(t) + "hosts"
			t.Run("nested", func(t *testing.T) { testNested(t, db) })
			t.Run("zone", func(t *testing.T) { testZones(t, db) })
			t.Run("session timeout", func(t *testing.T) { testSessionTimeout(t, db) })
		})
	}
}

func testNested(t *testing.T, server string) {
	const warning = "--db is not inherited"
	dir := t.TempDir()
	t.Setenv("XDG_STATE_HOME", dir)
	t.Setenv("IDEM_DB", "")
	own, other, list := filepath.Join(dir, "idem", "idem.db"), filepath.Join(dir, "other.db"), filepath.Join(dir, "list")
	require.NoError(t, os.WriteFile(list, []byte("item\n"), 0o600))
	for _, c := range []struct {
		name, variable, outerDB, innerDB, recordedIn string
		warnings                                     int
	}{
		{name: "default", outerDB: server, recordedIn: own, warnings: 1},
		{name: "variable", variable: other, outerDB: server, recordedIn: other, warnings: 1},
		{name: "chosen", outerDB: server, innerDB: other, recordedIn: other},
		{name: "inherited", variable: server, outerDB: server, recordedIn: server},
		{name: "local", outerDB: other, recordedIn: own},
	} {
		for _, outer := range [][]string{{"run", "--key", c.name}, {"each", "--scope", c.name, "--file", list}} {
			t.Setenv("IDEM_DB", c.variable)
			if c.variable == "" {
				require.NoError(t, os.Unsetenv("IDEM_DB"))
			}
			key := c.name + "-" + outer[0]
			inner := []string{"--", os.Args[0], "run", "-q", "--key", key}
			if c.innerDB != "" {
				inner = append(inner, "--db", c.innerDB)
			}
			out := run(t, 0, c.outerDB, append(append(outer, inner...), "--", "true")...)
			assert.Equal(t, c.warnings, strings.Count(out, warning), "%s: %s", key, out)
			assert.Equal(t, c.warnings, strings.Count(out, "as finished runs again"), "%s: %s", key, out)
			run(t, 0, c.recordedIn, "get", "run/"+key)
		}
	}
	assert.Contains(t, run(t, 0, server, "run", "--key", "env", "--", "printenv", "IDEM_PARENT_DB"), "=hosts")
}

// The zones always have the same date.
func testZones(t *testing.T, server string) {
	job := func(zone string) string {
		t.Setenv("TZ", zone)
		return run(t, 0, server, "run", "--key", "job", "--once-per", "month", "--", "true") +
			run(t, 0, server, "each", "--scope", "items", "--once-per", "month", "--limit", "0", "--file", os.DevNull, "--", "true")
	}
	assert.NotContains(t, job("Etc/GMT"), "replayed")
	second := job("Africa/Abidjan")
	assert.Contains(t, second, "replayed")
	assert.NotContains(t, second, "Abidjan")
}

// Others take the timeout from the name of the owner.
func testSessionTimeout(t *testing.T, server string) {
	for parameter, want := range map[string]string{"": "10s", "&session_timeout=45s": "45s"} {
		owner := run(t, 0, server+parameter, "run", "--key", want, "--", os.Args[0], "--db", server, "get", "run/"+want, "-o", "json")
		assert.Contains(t, owner, ":"+want)
	}
	assert.Contains(t, run(t, 0, server+"&session_timeout=45s", "run", "--key", "parent", "--", "printenv", "IDEM_PARENT_DB"), "session_timeout=45s")
	for _, invalid := range []string{"30", "10ms", "-1s"} {
		assert.Contains(t, run(t, 2, server+"&session_timeout="+invalid, "ls"), "such as 30s")
	}
}
