package pagewalk_test

import (
	"bytes"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// leaky returns a file whose freelist has lost all entries.
func leaky(t *testing.T) (f *fakeFile, m pagewalk.Meta, content string) {
	t.Helper()
	data, content := half(t)
	m, err := pagewalk.ReadMeta(bytes.NewReader(data), math.MaxUint64)
	require.NoError(t, err)
	fields(data[int64(m.Freelist)*m.PageSize:]).set16(10, 0)
	return &fakeFile{data: data, synced: bytes.Clone(data)}, m, content
}

func TestReclaimSurvivesEveryCrash(t *testing.T) {
	t.Parallel()
	f, before, content := leaky(t)
	require.NoError(t, pagewalk.Reclaim(f, before, func(uint64) {}))
	require.Equal(t, content, contentOf(t, f.data)) // bbolt's check reports leaked pages
	require.NotEmpty(t, f.crashes)
	for _, left := range f.crashes {
		again := &fakeFile{data: bytes.Clone(left), synced: left}
		m, err := pagewalk.ReadMeta(again, math.MaxUint64)
		require.NoError(t, err)
		require.NoError(t, pagewalk.Reclaim(again, m, func(uint64) {}))
		require.Equal(t, content, contentOf(t, again.data))
	}
}

func TestReclaimSparesCorruptFile(t *testing.T) {
	t.Parallel()
	for name, corrupt := range map[string]func(data []byte, m pagewalk.Meta){
		"zeroed root": func(data []byte, m pagewalk.Meta) { clear(data[int64(m.Root)*m.PageSize:][:m.PageSize]) },
		"a free page is reached": func(data []byte, m pagewalk.Meta) {
			list := fields(data[int64(m.Freelist)*m.PageSize:])
			list.set16(10, 1)
			list.set64(16, m.Root)
		},
	} {
		f, m, _ := leaky(t)
		corrupt(f.data, m)
		require.NoError(t, pagewalk.Reclaim(f, m, func(uint64) {}), name)
		require.Empty(t, f.crashes, name)
	}
}
