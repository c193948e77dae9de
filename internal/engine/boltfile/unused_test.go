package boltfile_test

import (
	"errors"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

func TestWriteAtAcceptsOnlyUnusedSpace(t *testing.T) {
	t.Parallel()
	f := open(t, newPath(t), config())
	write(t, f, "a")
	last, err := pagewalk.ReadMeta(f, math.MaxUint64)
	require.NoError(t, err)
	for offset, accepted := range map[int64]bool{
		boltfile.HeaderSector - 1:               false,
		boltfile.HeaderSector:                   true,
		last.PageSize - 1:                       false,
		2*last.PageSize - 2:                     true,
		2*last.PageSize + boltfile.HeaderSector: false,
		last.Size() - 1:                         false,
		last.Size():                             true,
	} {
		_, err := f.WriteAt([]byte("xx"), offset)
		require.Equal(t, accepted, err == nil, "offset %d: %v", offset, err)
	}
	require.Equal(t, []string{"a"}, values(t, f))

	if boltfile.CanUnlock {
		require.NoError(t, f.Unlock())
		_, err = f.WriteAt([]byte("xx"), last.Size())
		require.Error(t, err, "another process may have committed")
	}
}

type unsyncable struct{ pagewalk.File }

func (unsyncable) Sync() error { return errors.New("the disk has failed") }

func TestFailedSyncOfGrowthEndsWrites(t *testing.T) {
	t.Parallel()
	for scratch, want := range map[bool]error{false: boltfile.ErrUnknown, true: nil} {
		c := config()
		c.Scratch, c.Pages = scratch, func(f pagewalk.File) pagewalk.File { return unsyncable{f} }
		f := open(t, newPath(t), c)
		info, err := f.Stat()
		require.NoError(t, err)
		_, err = f.WriteAt([]byte("xx"), info.Size())
		require.ErrorIs(t, err, want)
		require.ErrorIs(t, f.Update(false, put("a"), ignore), want)
	}
}
