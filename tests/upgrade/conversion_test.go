package upgrade_test

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// eachOldFile runs a test for every recorded store of format 1 or 2.
func eachOldFile(t *testing.T, test func(t *testing.T, fixture string)) {
	for _, name := range []string{"eda1c37/closed", "eda1c37/killed", "ad5e184/closed", "ad5e184/killed"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, "testdata/"+name+".db")
		})
	}
}

// formatOf checks a closed store and returns its format.
func formatOf(t *testing.T, db string) int {
	s, err := idem.OpenBoltStore(t.Context(), db, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	report, err := s.Check(t.Context())
	require.NoError(t, err)
	require.Empty(t, report.Findings)
	info, err := s.Info(t.Context())
	require.NoError(t, err)
	return info.Format
}

func requireWhole(t *testing.T, db, fixture string) {
	g, dir := stored.Open(t, db), filepath.Dir(fixture)
	stored.Records().Verify(t, g, dir+"/records.json")
	stored.FileStore().Verify(t, g, dir+"/file-store.json")
}

func TestFirstCommitConverts(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*testing.T, string) *idem.Guard{"Open": stored.Open, "OpenShared": openShared} {
		t.Run(name, func(t *testing.T) {
			eachOldFile(t, func(t *testing.T, fixture string) {
				db := stored.Unpack(t, fixture)
				require.Less(t, formatOf(t, db), 3)
				g := open(t, db)
				_, err := idem.Do(t.Context(), g, idem.Key{Scope: "new", ID: "new"}, nil,
					func(context.Context, *idem.Attempt) (string, error) { return "new", nil })
				require.NoError(t, err)
				require.NoError(t, g.Close())
				require.Equal(t, 3, formatOf(t, db))
				requireWhole(t, db, fixture)
			})
		})
	}
}

// TestKillDuringConversion kills a job at each of its first writes and syncs.
func TestKillDuringConversion(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has strace")
	}
	t.Parallel()
	program := buildIdemctl(t)
	needs.Programs(t, "strace")
	eachOldFile(t, func(t *testing.T, fixture string) {
		for _, call := range []string{"pwrite64", "fdatasync"} {
			for n := 1; n <= 3; n++ {
				t.Run(fmt.Sprint(call, "/", n), func(t *testing.T) {
					db := stored.Unpack(t, fixture)
					kill := fmt.Sprintf("inject=%s:signal=KILL:when=%d", call, n)
					err := exec.Command("strace", "-f", "-e", "trace="+call, "-e", kill, program, "run", "--db", db, "--key", "new", "--", "true").Run()
					if n == 1 { // strace counts for each thread, so a later call may not occur
						require.EqualError(t, err, "signal: killed")
					}
					t.Log("format", formatOf(t, db))
					requireWhole(t, db, fixture)
				})
			}
		}
	})
}
