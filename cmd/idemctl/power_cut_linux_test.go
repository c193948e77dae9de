package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/volume"
)

// lostInCuts cuts the power during several batches, and returns the completed items whose files are not whole.
func lostInCuts(t *testing.T, flags ...string) (lost []string) {
	const cuts, jobs, width = 12, 4, 20_000
	s, random := newShop(t), rand.New(rand.NewPCG(1, 1))
	disk := volume.Mount(t, "ext4", filepath.Join(s.dir, "disk"), 128<<20)
	for cut := range cuts {
		scope := fmt.Sprint("cut", cut)
		script := fmt.Sprintf(`echo $1 >>log; printf %%%ds $1 >disk/%s-$1`, width, scope)
		_, args := s.eachOf(1000, script, append([]string{"--db", "disk/idem.db", "--scope", scope, "-j", fmt.Sprint(jobs)}, flags...)...)
		started := len(s.lines("log"))
		batch := s.start(args...)
		s.awaitItems(started + jobs + 1 + random.IntN(60))
		disk.CutPower(t)
		_ = batch.Process.Kill() // the cut may have ended it
		batch.end(t)
		disk.Reboot(t)

		code, completed, errOut := s.run("ls", "--db", "disk/idem.db", "--scope", scope, "--state", "completed", "--limit", "0", "-o", "name")
		require.Zero(t, code, errOut)
		require.NotEmpty(t, completed)
		for key := range strings.FieldsSeq(completed) {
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
	require.Empty(t, lostInCuts(t, "--sync", "disk"))
	require.NotEmpty(t, lostInCuts(t, "--no-sync"), "without a flush, the same cuts must lose files")
}
