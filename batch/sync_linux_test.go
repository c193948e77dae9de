package batch

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/volume"
)

// outputDisk is a volume that is the working directory.
type outputDisk struct {
	*volume.Volume
	t *testing.T
}

func enterOutputDisk(t *testing.T) outputDisk {
	d := outputDisk{volume.Mount(t, "ext4", filepath.Join(t.TempDir(), "disk"), 64<<20), t}
	t.Chdir(d.Dir)
	return d
}

// restart follows CutPower. No file on the disk may be open.
func (d outputDisk) restart() {
	require.NoError(d.t, os.Chdir("/"))
	d.Reboot(d.t)
	require.NoError(d.t, os.Chdir(d.Dir))
}

func (d outputDisk) add(name, text string) {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	require.NoError(d.t, err)
	_, err = f.WriteString(text)
	require.NoError(d.t, err)
	require.NoError(d.t, f.Close())
}

func (d outputDisk) read(name string) string {
	text, err := os.ReadFile(name)
	require.NoError(d.t, err)
	return string(text)
}

func (d outputDisk) files(opts ...Option) *files {
	f, err := openFilesWith(opts...)
	require.NoError(d.t, err)
	return f
}

func TestFlushCoversWhatLinuxDoesNotCharge(t *testing.T) {
	if !needs.Process(t) {
		return
	}
	// Each case leaves "ab" in the file out.
	for name, items := range map[string]func(t *testing.T, d outputDisk) *files{
		"a rename after another item's flush": func(t *testing.T, d outputDisk) *files {
			f := d.files()
			slow, quick := f.mark(), f.mark()
			d.add("temporary", "ab")
			require.NoError(t, f.flush(quick))
			require.NoError(t, os.Rename("temporary", "out"))
			require.NoError(t, f.flush(slow))
			return f
		},
		"an append to the page of an unfinished item": func(t *testing.T, d outputDisk) *files {
			f := d.files()
			d.add("out", "a")
			second := f.mark()
			d.add("out", "b")
			require.NoError(t, f.flush(second))
			return f
		},
		"an append to the page of a finished item": func(t *testing.T, d outputDisk) *files {
			f := d.files()
			for _, text := range []string{"a", "b"} {
				mark := f.mark()
				d.add("out", text)
				require.NoError(t, f.flush(mark))
			}
			return f
		},
		"a row after a header": func(t *testing.T, d outputDisk) *files {
			out, err := os.Create("out")
			require.NoError(t, err)
			d.add("out", "a")
			f := d.files()
			mark := f.mark()
			d.add("out", "b")
			require.NoError(t, f.flush(mark))
			require.NoError(t, out.Close())
			return f
		},
		"only a rename, with Sync": func(t *testing.T, d outputDisk) *files {
			d.add("temporary", "ab")
			f := d.files(Sync("replaced"), Sync(os.TempDir(), d.Dir))
			mark := f.mark()
			require.NoError(t, os.Rename("temporary", "out"))
			require.NoError(t, f.flush(mark))
			return f
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := enterOutputDisk(t)
			f := items(t, d)
			d.CutPower(t)
			f.close()
			d.restart()
			require.Equal(t, "ab", d.read("out"))
		})
	}
}

func TestFilesOfAStepAreFlushedBeforeItsRecord(t *testing.T) {
	if !needs.Process(t) {
		return
	}
	d := enterOutputDisk(t)
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	_, err = Run(t.Context(), g, "s", []string{"a"}, idem.IDFor, func(ctx context.Context, _ string) (int, error) {
		a, _ := idem.AttemptFrom(ctx)
		_, err := idem.Step(ctx, a, "download", func(context.Context) (int, error) { d.add("out", "ab"); return 0, nil })
		require.NoError(t, err)
		d.CutPower(t)
		return 0, syscall.EIO
	})
	require.ErrorIs(t, err, ErrIncomplete)
	d.restart()
	require.Equal(t, "ab", d.read("out"))
}

// After CutPower every flush fails, which shows whether there was one.
func TestFlushesEndWithTheWrites(t *testing.T) {
	if !needs.Process(t) {
		return
	}
	d := enterOutputDisk(t)
	byDefault, never, always := d.files(), d.files(NoSync()), d.files(Sync("."))
	defer byDefault.close()
	defer never.close()
	defer always.close()
	first, unflushed := byDefault.mark(), never.mark()
	d.add("out", "a")
	require.NoError(t, byDefault.flush(first))
	d.CutPower(t)

	require.NoError(t, byDefault.flush(byDefault.mark()))
	require.NoError(t, never.flush(unflushed))
	require.ErrorContains(t, always.flush(always.mark()), "files may be lost: flush the file system of .: ")
	require.ErrorIs(t, byDefault.flush(first), syscall.EIO)
	require.ErrorIs(t, byDefault.flush(byDefault.mark()), syscall.EIO, "one failure stands for all")
}
