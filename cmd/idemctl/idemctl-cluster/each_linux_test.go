package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/markstest"
)

func TestTortureEachKilled(t *testing.T) {
	items := make([]string, 300)
	if os.Getenv("IDEM_TORTURE") != "" {
		items = make([]string, 10_000)
	}
	for i := range items {
		items[i] = fmt.Sprintf("%05d", i)
	}
	db, log := startPostgres(t)+"each", filepath.Join(t.TempDir(), "log")
	require.NoError(t, os.WriteFile(log, nil, 0o600))
	ran := func() []string {
		text, err := os.ReadFile(log)
		require.NoError(t, err)
		return strings.Fields(string(text))
	}
	await := func(done func() bool) {
		for deadline := time.Now().Add(5 * time.Minute); !done(); time.Sleep(10 * time.Millisecond) {
			require.True(t, time.Now().Before(deadline), "stalled after %d items", len(ran()))
		}
	}
	start := func() *exec.Cmd {
		// The first item never ends, so the first process holds at least that one when it is killed.
		cmd := command(db, "each", "-q", "--scope", "job", "-j", "4", "--", "sh", "-c", `echo $1 >>"$0"; [ $1 != 00000 ] || exec sleep 600`, log, "{}")
		cmd.Stdin, cmd.Stderr = strings.NewReader(strings.Join(items, "\n")), t.Output()
		require.NoError(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
		return cmd
	}
	victim := start()
	await(func() bool { return slices.Contains(ran(), items[0]) })
	survivors := []*exec.Cmd{start(), start()}
	await(func() bool { return len(ran()) > len(items)/2 })
	require.NoError(t, victim.Process.Kill())
	for _, cmd := range survivors {
		require.EqualError(t, cmd.Wait(), "exit status 76")
	}

	runs := map[string]int{}
	for _, item := range ran() {
		runs[item]++
	}
	interrupted := run(t, 0, db, "ls", "--state", "interrupted")
	require.Contains(t, interrupted, "job/"+items[0])
	require.LessOrEqual(t, strings.Count(interrupted, "job/"), 4, interrupted)
	for _, item := range items {
		require.LessOrEqual(t, runs[item], 1, item)
		if runs[item] == 0 {
			require.Contains(t, interrupted, "job/"+item)
		}
	}
}

func TestEachStoresItsSizeOnAServer(t *testing.T) {
	db, list := startPostgres(t)+"size", filepath.Join(t.TempDir(), "list")
	require.NoError(t, os.WriteFile(list, []byte("a\nb\nc\n"), 0o600))
	run(t, 0, db, "each", "--scope", "job", "--file", list, "--limit", "1", "--", "true")
	require.Contains(t, run(t, 0, db, "stats", "--scope", "job"), "job\t1\t0\t0\t0\t2\t3\t")
}

func TestMarks(t *testing.T) {
	for name, start := range map[string]func(*testing.T) string{"postgres": startPostgres, "redis": startRedis} {
		t.Run(name, func(t *testing.T) {
			db := start(t) + "marks"
			run(t, 0, db, "run", "--key", "first", "--", "true") // creates the store
			markstest.Check(t, func(args ...string) *exec.Cmd { return command(db, args...) })
		})
	}
}
