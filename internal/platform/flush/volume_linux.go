package flush

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/platform/dirty"
)

// Supported reports whether the platform can flush a file system, wait for that, and report errors.
const Supported = true

type directory struct{ *os.File }

func openVolume(dir string) (volume, error) {
	f, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	return directory{f}, nil
}

// Flush implements volume.
func (d directory) Flush() error {
	defer dirty.Exclude()()
	if err := d.checkDevice(); err != nil {
		return err
	}
	if err := unix.Syncfs(int(d.Fd())); err != nil {
		return os.NewSyscallError("syncfs", err)
	}
	// On FAT, only fsync empties the disk's own cache. syncfs also succeeds on a file system that an error has made read-only.
	// EINVAL means that the file system has no fsync for directories.
	if err := d.Sync(); !errors.Is(err, unix.EINVAL) {
		return err
	}
	return nil
}

// checkDevice returns an error if the directory's name no longer leads to the file system that was opened.
func (d directory) checkDevice() error {
	var opened, named unix.Stat_t
	if err := unix.Fstat(int(d.Fd()), &opened); err != nil {
		return err
	}
	if err := unix.Stat(d.Name(), &named); err != nil {
		return err
	}
	if named.Dev != opened.Dev {
		return errors.New("the directory is now on another device")
	}
	return nil
}
