package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/disk"
)

const asideSuffix = ".before-restore"

// anyAsideSuffix matches what vacantName adds to the name of a store.
var anyAsideSuffix = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^` + regexp.QuoteMeta(asideSuffix) + `(-[0-9]+)?$`)
})

// aside keeps the store that a restore replaces. The caller of its methods holds the lock of the store's file, if there is one.
type aside struct {
	store string
	link  func(from, to string) error
	step  func()

	old  fs.FileInfo // nil if the store has no file
	kept []string    // the file, then the journal
}

// keep gives the file and the journal second names, under which they open as a store.
func (a *aside) keep() (err error) {
	a.old, err = identify(a.store)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := a.removeStale(); err != nil {
		return fmt.Errorf("an unfinished restore left a second name of the store: %w", err)
	}
	name := a.vacantName()
	for _, suffix := range append(wal.Suffixes(), "") { // in this order, the file never lacks its journal
		err := a.linkOrCopy(a.store+suffix, name+suffix)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		a.kept = slices.Insert(a.kept, 0, name+suffix) // a copy can fail after it has its name
		if err != nil {
			return fmt.Errorf("set the old store aside: %w", err)
		}
		a.step()
	}
	return disk.SyncDir(filepath.Dir(a.store))
}

// withdraw removes what keep has made, provided that the old file is still in place.
func (a *aside) withdraw() error {
	if !names(a.store, a.old) {
		return nil
	}
	for _, name := range a.kept {
		if err := os.Remove(name); err != nil && exists(name) {
			return err
		}
	}
	return disk.SyncDir(filepath.Dir(a.store))
}

// removeStale removes the second names of the live file that killed restores have left. Once the file is replaced, they would pass for
// backups, although they lack its later journals. A journal that is not the live one stays, because it may be the only copy.
func (a *aside) removeStale() error {
	entries, err := os.ReadDir(filepath.Dir(a.store))
	if err != nil {
		return err
	}
	for _, e := range entries {
		suffix, found := strings.CutPrefix(e.Name(), filepath.Base(a.store))
		name := a.store + suffix
		if !found || !anyAsideSuffix().MatchString(suffix) || !names(name, a.old) {
			continue
		}
		if err := a.removeSecondName(name); err != nil {
			return err
		}
	}
	return nil
}

func (a *aside) removeSecondName(name string) error {
	err := os.Remove(name)
	for _, suffix := range wal.Suffixes() {
		if journal, _ := os.Lstat(a.store + suffix); err == nil && names(name+suffix, journal) {
			err = os.Remove(name + suffix)
		}
	}
	return err
}

func (a *aside) vacantName() string {
	name := a.store + asideSuffix
	for n := 2; exists(name) || slices.ContainsFunc(wal.Paths(name), exists); n++ {
		name = fmt.Sprintf("%s%s-%d", a.store, asideSuffix, n)
	}
	return name
}

// linkOrCopy copies on a file system without hard links, such as FAT. A copy gets its name only when it is complete.
func (a *aside) linkOrCopy(from, to string) error {
	if a.link(from, to) == nil {
		return nil
	}
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	return errors.Join(disk.WriteFile(to, f, from), f.Close())
}

// identify opens the file, because on Windows the result of Lstat identifies whichever file has the name when it is first compared.
func identify(path string) (fs.FileInfo, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	return info, errors.Join(err, f.Close())
}

// names reports whether path is a name of the file, which may be nil.
func names(path string, file fs.FileInfo) bool {
	named, err := os.Lstat(path)
	return err == nil && os.SameFile(named, file)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
