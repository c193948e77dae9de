package disk_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/platform/disk"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/volume"
)

func TestFullVolumeAllocatesOnlyWhatAFileHas(t *testing.T) {
	needs.Time(t)
	const mib = 1 << 20
	for _, system := range []string{"ext4", "xfs", "tmpfs"} {
		t.Run(system, func(t *testing.T) {
			v := volume.Mount(t, system, filepath.Join(t.TempDir(), "disk"), volume.AnyBytes)
			f, err := os.Create(filepath.Join(v.Dir, "file"))
			require.NoError(t, err)
			defer func() { require.NoError(t, f.Close()) }()
			require.NoError(t, disk.Preallocate(f, 0, 2*mib))
			require.NoError(t, disk.Preallocate(f, 4*mib, 8*mib))
			_, err = f.WriteAt([]byte("this divides an extent"), mib)
			require.NoError(t, err)
			v.Fill(t)

			require.NoError(t, disk.Preallocate(f, 0, 2*mib))
			require.NoError(t, disk.Preallocate(f, 5*mib+1, 7*mib-1))
			require.ErrorIs(t, disk.Preallocate(f, 0, 6*mib), unix.ENOSPC, "the range has a hole")
			require.ErrorIs(t, disk.Preallocate(f, 4*mib, 10*mib), unix.ENOSPC, "it is too long")
		})
	}
}

// Overwriting a block that a copy shares takes a new one.
func TestFullVolumeCountsNoSharedBlocks(t *testing.T) {
	needs.Time(t)
	const size = 2 << 20
	v := volume.Mount(t, "xfs", filepath.Join(t.TempDir(), "disk"), volume.AnyBytes)
	create := func(name string) *os.File {
		f, err := os.Create(filepath.Join(v.Dir, name))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, f.Close()) })
		return f
	}
	f := create("file")
	_, err := f.Write(make([]byte, size))
	require.NoError(t, err)
	require.NoError(t, unix.IoctlFileClone(int(create("copy").Fd()), int(f.Fd())))
	v.Fill(t)
	require.ErrorIs(t, disk.Preallocate(f, 0, size), unix.ENOSPC)
}
