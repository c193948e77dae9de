package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const (
	tracedEnv      = "BENCH_TRACED_STORE"
	loneKeys       = 100 // Enough for idem to start its journal.
	concurrentKeys = 8
)

var (
	finishedSync = regexp.MustCompile(`\b(fsync|fdatasync|msync)\b.*= 0\n`)
	callMarker   = regexp.MustCompile(`write\(1, "(asked|answered) (\d+)`)
)

// TestStoresSyncBeforeAnswering traces each store with its server. Two syncs must finish during
// every call: one for the claim, and one for the result.
func TestStoresSyncBeforeAnswering(t *testing.T) {
	if name := os.Getenv(tracedEnv); name != "" {
		makeMarkedCalls(t, name)
		return
	}
	needs.Programs(t, "strace")
	pattern := "-test.run=^" + t.Name() + "$"
	for _, c := range candidates() {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "trace")
			cmd := exec.CommandContext(t.Context(), "strace", "-f", "--seccomp-bpf", "-o", path,
				"-e", "trace=fsync,fdatasync,msync,write", os.Args[0], "-test.v", pattern)
			cmd.Env = append(os.Environ(), tracedEnv+"="+c.name)
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)
			if strings.Contains(string(out), "--- SKIP") {
				needs.Missing(t, "%s", out)
			}
			trace, err := os.ReadFile(path)
			require.NoError(t, err)
			calls := syncsPerCall(string(trace))
			require.Len(t, calls, loneKeys+concurrentKeys)
			for n, syncs := range calls {
				require.GreaterOrEqual(t, syncs, 2, "syncs before answer %d", n)
			}
		})
	}
}

func syncsPerCall(trace string) (calls []int) {
	syncs, before := 0, make(map[string]int)
	for line := range strings.Lines(trace) {
		marker := callMarker.FindStringSubmatch(line)
		switch {
		case finishedSync.MatchString(line):
			syncs++
		case marker == nil:
		case marker[1] == "asked":
			before[marker[2]] = syncs
		default:
			calls = append(calls, syncs-before[marker[2]])
		}
	}
	return calls
}

// makeMarkedCalls prints a line before and after each call, which marks it in the trace.
func makeMarkedCalls(t *testing.T, name string) {
	found, err := chosen(name)
	require.NoError(t, err)
	s := found[0].open()
	err = s.Setup(target{Dir: needs.SocketDir(t), Records: 50, Callers: concurrentKeys})
	if errors.Is(err, dbserver.ErrNotInstalled) {
		needs.Missing(t, "%v", err)
	}
	require.NoError(t, err)
	call := func(n int) {
		fmt.Println("asked", n)
		assert.NoError(t, s.Do(newKey(), newValue(claimBytes), newValue(resultBytes)))
		fmt.Println("answered", n)
	}
	for n := range loneKeys {
		call(n)
	}
	var callers sync.WaitGroup
	for n := range concurrentKeys {
		callers.Go(func() { call(loneKeys + n) })
	}
	callers.Wait()
	require.NoError(t, s.Close())
}
