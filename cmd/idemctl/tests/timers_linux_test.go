package tests

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// installed is a machine on which the examples for timers are installed, below a folder.
type installed struct {
	root  string
	paths *strings.Replacer // from what the examples name to what is below root
}

func install(t *testing.T) *installed {
	t.Helper()
	root := t.TempDir()
	i := &installed{root, strings.NewReplacer("/usr/local/bin/", root+"/usr/local/bin/", "/var/lib/", root+"/var/lib/")}
	for _, dir := range []string{"usr/local/bin", "var/lib/shop", "var/lib/node_exporter", "units"} {
		require.NoError(t, os.MkdirAll(filepath.Join(root, dir), 0o755))
	}
	syscall.ForkLock.RLock() // a child that inherited the open file would cause "text file busy"
	defer syscall.ForkLock.RUnlock()
	require.NoError(t, os.WriteFile(filepath.Join(root, "usr/local/bin/shop-backup"), []byte("#!/bin/sh\necho done >>"+root+"/backups\n"), 0o755))
	return i
}

// example returns a file of examples/timers with the paths of the machine.
func (i *installed) example(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "examples", "timers", name))
	require.NoError(t, err)
	return i.paths.Replace(string(text))
}

func (i *installed) file(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(i.root, name))
	require.NoError(t, err)
	return string(text)
}

// TestTimers runs what the examples for systemd and cron have these run, twice. The backup is made once, and there is what monitors
// read.
func TestTimers(t *testing.T) {
	needs.Page(t)
	t.Parallel()
	i, zone := install(t), noonZone()
	command := regexp.MustCompile(`(?m)^(?:ExecStart=-?|[0-9*/,]+ (?:\S+ ){4} *)(.*)$`)
	for range 2 {
		for _, name := range []string{"shop-backup.service", "idem-care.service", "crontab"} {
			found := command.FindAllStringSubmatch(i.example(t, name), -1)
			require.NotEmpty(t, found)
			for _, line := range found {
				cmd := exec.CommandContext(t.Context(), "sh", "-c", line[1])
				cmd.Env = append(os.Environ(), "IDEM_DB="+i.root+"/var/lib/shop/idem.db", "TZ="+zone)
				out, err := cmd.CombinedOutput()
				require.NoError(t, err, "%s: %s", line[1], out)
				if name == "crontab" {
					require.Empty(t, string(out), "cron mails it")
				}
			}
		}
	}
	require.Equal(t, "done\n", i.file(t, "backups"))
	require.Contains(t, i.file(t, "var/lib/shop/backup.json"), `"replayed"`)
	require.Contains(t, i.file(t, "var/lib/shop/doctor.json"), `"ok":true`)
	require.Contains(t, i.file(t, "var/lib/node_exporter/shop.prom"), "\nidem_records ")
}

// TestTimerUnits has systemd read the units.
func TestTimerUnits(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "systemd-analyze")
	i := install(t)
	verify := []string{"verify"}
	for _, name := range []string{"shop-backup.service", "shop-backup.timer", "idem-care.service", "idem-care.timer"} {
		unit := filepath.Join(i.root, "units", name)
		require.NoError(t, os.WriteFile(unit, []byte(i.example(t, name)), 0o644))
		verify = append(verify, unit)
		if text := i.example(t, name); strings.Contains(text, "ProtectSystem=strict") {
			require.Contains(t, text, "\nPrivateTmp=yes", "%s needs a temporary directory", name)
		}
	}
	out, err := exec.CommandContext(t.Context(), "systemd-analyze", verify...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Empty(t, string(out))
}
