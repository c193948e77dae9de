package durable_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/platform/durable"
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
			require.NoError(t, durable.Preallocate(f, 0, 2*mib))
			require.NoError(t, durable.Preallocate(f, 4*mib, 8*mib))
			_, err = f.WriteAt([]byte("this divides an extent"), mib)
			require.NoError(t, err)
			v.Fill(t)

			require.NoError(t, durable.Preallocate(f, 0, 2*mib))
			require.NoError(t, durable.Preallocate(f, 5*mib+1, 7*mib-1))
			require.ErrorIs(t, durable.Preallocate(f, 0, 6*mib), unix.ENOSPC, "the range has a hole")
			require.ErrorIs(t, durable.Preallocate(f, 4*mib, 10*mib), unix.ENOSPC, "it is too long")
		})
	}
}
