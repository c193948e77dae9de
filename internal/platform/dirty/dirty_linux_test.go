package dirty_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/platform/dirty"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/volume"
)

// watch moves to a disk, because Linux charges nothing for tmpfs.
func watch(t *testing.T) *dirty.Watch {
	t.Chdir(volume.Mount(t, "ext4", filepath.Join(t.TempDir(), "disk"), 64<<20).Dir)
	w := dirty.NewWatch()
	t.Cleanup(w.Close)
	return w
}

func write(t *testing.T, name string) { assert.NoError(t, os.WriteFile(name, []byte("x"), 0o600)) }

func TestCountChangesOnlyOutsideExclude(t *testing.T) {
	if !needs.Process(t) {
		return
	}
	w := watch(t)
	count := w.Count(dirty.Unknown)
	changed := func() bool {
		before := count
		count = w.Count(before)
		require.NotEqual(t, dirty.Unknown, count)
		return count != before
	}
	require.False(t, changed())
	write(t, "plain")
	require.True(t, changed())
	require.NoError(t, exec.CommandContext(t.Context(), "sh", "-c", "echo >child").Run())
	require.True(t, changed())

	end := dirty.Exclude()
	write(t, "outer")
	endNested := dirty.Exclude()
	write(t, "nested")
	endNested()
	write(t, "later")
	require.False(t, changed(), "before the end")
	var other sync.WaitGroup
	other.Go(func() { write(t, "other") })
	other.Wait()
	require.True(t, changed(), "another goroutine")
	end()
	require.False(t, changed(), "after the end")
}

func TestCountIsExactAlongsideBusyStores(t *testing.T) {
	if !needs.Process(t) {
		return
	}
	w, done := watch(t), make(chan struct{})
	var stores sync.WaitGroup
	defer stores.Wait()
	defer close(done)
	for i := range 3 {
		stores.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				end := dirty.Exclude()
				assert.NoError(t, os.WriteFile("store"+strconv.Itoa(i), make([]byte, 256<<10), 0o600))
				end()
			}
		})
	}
	for i := range 200 {
		before := w.Count(dirty.Unknown)
		for range 20 {
			require.Equal(t, before, w.Count(before))
		}
		write(t, strconv.Itoa(i))
		require.NotEqual(t, before, w.Count(before))
	}
}

func TestExcludeAllocatesNothingWithoutAWatch(t *testing.T) {
	require.Zero(t, testing.AllocsPerRun(100, func() { dirty.Exclude()() }))
}

func BenchmarkExclude(b *testing.B) {
	exclude := func(b *testing.B) {
		for b.Loop() {
			dirty.Exclude()()
		}
	}
	b.Run("unwatched", exclude)
	w := dirty.NewWatch()
	defer w.Close()
	b.Run("watched", exclude)
}

func BenchmarkCount(b *testing.B) {
	w := dirty.NewWatch()
	defer w.Close()
	for count := dirty.Unknown; b.Loop(); {
		count = w.Count(count)
	}
}
