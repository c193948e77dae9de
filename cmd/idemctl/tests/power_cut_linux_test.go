package tests

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/volume"
)

// lostInCuts cuts the power during several batches, and returns the completed items whose files are not whole.
// A call that starts nothing follows each cut, because it would complete what awaited a flush.
func lostInCuts(t *testing.T, flags ...string) (lost []string) {
	const cuts, jobs, width = 12, 4, 20_000
	s, random := newShop(t), rand.New(rand.NewPCG(1, 1))
	disk := volume.Mount(t, "ext4", filepath.Join(s.dir, "disk"), 128<<20)
	onDisk := &shop{t: t, dir: disk.Dir}
	for cut := range cuts {
		scope := fmt.Sprint("cut", cut)
		script := fmt.Sprintf(`echo $1 >>../log; printf %%%ds $1 >%s-$1`, width, scope)
		call := func(more ...string) []string {
			_, args := s.eachOf(1000, script, slices.Concat([]string{"--scope", scope, "-j", fmt.Sprint(jobs)}, flags, more)...)
			args[slices.Index(args, "list1000")] = "../list1000"
			return args
		}
		started := len(s.lines("log"))
		batch := onDisk.start(call()...)
		require.Eventually(t, func() bool { return len(onDisk.keysIn(scope, "completed")) > 0 }, time.Minute, 10*time.Millisecond)
		s.awaitItems(started + jobs + 1 + random.IntN(60))
		disk.CutPower(t)
		_ = batch.Process.Kill() // the cut may have ended it
		batch.end(t)
		disk.Reboot(t)

		code, _, errOut := onDisk.run(call("--limit", "0")...)
		require.Zero(t, code, errOut)
		completed := onDisk.keysIn(scope, "completed")
		require.NotEmpty(t, completed)
		for _, key := range completed {
			id := strings.TrimPrefix(key, scope+"/")
			content, err := os.ReadFile(filepath.Join(disk.Dir, scope+"-"+id))
			if err != nil || string(content) != fmt.Sprintf("%*s", width, id) {
				lost = append(lost, key)
			}
		}
	}
	return lost
}

func TestCompletedItemsKeepTheirFilesInAPowerCut(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	require.Empty(t, lostInCuts(t, "--sync", "."))
	require.Empty(t, lostInCuts(t))
	require.NotEmpty(t, lostInCuts(t, "--no-sync"), "without a flush, the same cuts must lose files")
}
