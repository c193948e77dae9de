//go:build linux

package manual_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// backupRecipe is what Backup advises for Go programs.
type backupRecipe struct {
	lockTimeout, lease, outlast time.Duration
}

func readBackupRecipe(t *testing.T, root string) backupRecipe {
	page, err := os.ReadFile(filepath.Join(root, "docs/backup.md"))
	require.NoError(t, err)
	found := regexp.MustCompile(`a timeout of (\d+) minutes and a lease of (\d+) minutes outlast a lock of (\d+) minutes`).FindStringSubmatch(string(page))
	require.NotNil(t, found)
	minutes := func(text string) time.Duration {
		d, err := time.ParseDuration(text + "m")
		require.NoError(t, err)
		return d
	}
	return backupRecipe{minutes(found[1]), minutes(found[2]), minutes(found[3])}
}

// lockAsBackup takes the lock that check and snapshot take.
func lockAsBackup(t *testing.T, path string) *idem.BoltStore {
	s, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	return s
}

// testJobBesideBackup runs a job without flags, and keeps the lock until other commands have given up.
func testJobBesideBackup(t *testing.T, bin string) {
	t.Parallel()
	dir := t.TempDir()
	shell := func(script string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
		return cmd
	}
	require.NoError(t, shell(`printf '#!/bin/sh\necho ran >>effects\n' >report; chmod +x report; idemctl run --db idem.db --key first -- true`).Run())
	backup := lockAsBackup(t, filepath.Join(dir, "idem.db"))
	patient := shell("idemctl run --db idem.db --key report --once-per day -- ./report")
	require.NoError(t, patient.Start())

	for _, command := range []string{"idemctl run --db idem.db --key report --lock-timeout 5s -- ./report", "idemctl compact --db idem.db", "idemctl proxy --db idem.db --listen 127.0.0.1:0 --to http://127.0.0.1:1 --scope shop --credentials none"} {
		plain := shell(command)
		output, _ := plain.CombinedOutput() // the exit code is checked
		require.Equal(t, 6, plain.ProcessState.ExitCode(), "%s", output)
		require.Contains(t, string(output), "Try: again later, because a backup")
		require.NotContains(t, string(output), "stop")
	}
	require.NoFileExists(t, filepath.Join(dir, "effects"))

	require.NoError(t, backup.Close())
	require.NoError(t, patient.Wait())
	effects, err := os.ReadFile(filepath.Join(dir, "effects"))
	require.NoError(t, err)
	require.Equal(t, "ran\n", string(effects))
}

// The lock lasts as long as the page states, on a fake clock, and meets each stage of a job.
func TestBackupRecipeOutlastsItsLock(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	recipe := readBackupRecipe(t, "../..")
	const work = 14 * time.Minute
	for name, c := range map[string]struct {
		lease, start, lock time.Duration
		stopped            bool
	}{
		"the claim":         {lease: recipe.lease, start: time.Second},
		"a renewal":         {lease: recipe.lease, lock: recipe.lease/3 - time.Second},
		"the outcome":       {lease: recipe.lease, lock: work - time.Second},
		"without the lease": {lease: time.Minute, lock: time.Second, stopped: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				path, key := filepath.Join(t.TempDir(), "idem.db"), idem.Key{Scope: "job", ID: "report"}
				g, err := idem.OpenShared(path, idem.WithBolt(idem.BoltConfig{LockTimeout: recipe.lockTimeout}),
					idem.WithPolicy(idem.Policy{Retention: 24 * time.Hour, Lease: c.lease}))
				require.NoError(t, err)
				defer func() { require.NoError(t, g.Close()) }()
				stopped, ended := false, make(chan error, 1)
				time.AfterFunc(c.start, func() {
					_, err := idem.Do(t.Context(), g, key, nil, func(ctx context.Context, _ *idem.Attempt) (bool, error) {
						select {
						case <-time.After(work):
						case <-ctx.Done():
							stopped = true
						}
						return true, ctx.Err()
					})
					ended <- err
				})
				time.Sleep(c.lock)
				backup := lockAsBackup(t, path)
				time.Sleep(recipe.outlast)
				require.NoError(t, backup.Close())
				err = <-ended
				assert.Equal(t, c.stopped, stopped)
				assert.Equal(t, c.stopped, err != nil, "%v", err)
			})
		})
	}
}
