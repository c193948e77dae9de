package store_test

import (
	"math/rand/v2"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/wal"
)

// withAnyNames gives some images the journal of an earlier release, and some a second journal.
// It overwrites the store at scratch.
func (d diskImage) withAnyNames(t *testing.T, scratch string, random *rand.Rand) diskImage {
	if d.log == nil {
		return d
	}
	if random.IntN(3) == 0 {
		d.write(t, scratch)
		asEarlierRelease(t, scratch)
		d = readDisk(t, scratch)
	}
	if random.IntN(3) == 0 {
		d = d.withSpent(t, scratch+".spent")
	}
	return d
}

// withSpent adds what a crash leaves of a journal that was made, but never announced. It has the
// smallest size, which distinguishes it from the one in use.
func (d diskImage) withSpent(t *testing.T, scratch string) diskImage {
	log, err := wal.Create(scratch, wal.Config{Store: [16]byte(d.log[16:32]), SegmentBytes: 4096}, 0)
	require.NoError(t, err)
	require.NoError(t, log.Close())
	d.spent, err = os.ReadFile(scratch)
	require.NoError(t, err)
	require.NoError(t, os.Remove(scratch))
	return d
}
