package job

import (
	"crypto/sha256"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// inputSum hashes an --input, which is a file or a directory. size is 0 for a directory.
func inputSum(a *app.App, path string) (sum []byte, size int64, err error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return fileSum(path)
	}
	store, err := a.WritePath(app.ExitRunFailure)
	if err != nil {
		return nil, 0, err
	}
	if target, err := filepath.EvalSymlinks(store); err == nil {
		store = target
	}
	var storeDir fs.FileInfo
	if info, err := os.Stat(filepath.Dir(store)); err == nil { // otherwise the store is not a file
		storeDir = info
	}
	if path, err = filepath.EvalSymlinks(path); err != nil { // because filepath.Join removes ".." lexically
		return nil, 0, err
	}
	sum, err = dirSum(path, storeDir)
	return sum, 0, err
}

// dirSum hashes the names, link targets and contents in a tree. Stored fingerprints depend on this encoding.
func dirSum(dir string, storeDir fs.FileInfo) ([]byte, error) {
	if info, err := os.Stat(dir); err == nil && os.SameFile(info, storeDir) {
		return nil, app.Usage("invalid --input: %q contains the store, which every run changes: "+
			"name only the files that the command reads, or put --db elsewhere; with a new store, finished work runs again", dir)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	h := sha256.New()
	for _, e := range entries {
		path, kind, target := filepath.Join(dir, e.Name()), "other", ""
		if e.Type() == fs.ModeSymlink {
			if target, err = os.Readlink(path); err != nil {
				return nil, err
			}
		}
		var sum []byte
		switch info, statErr := os.Stat(path); {
		case e.IsDir():
			kind = "directory"
			sum, err = dirSum(path, storeDir)
		case statErr == nil && info.Mode().IsRegular():
			kind = "file"
			sum, _, err = fileSum(path)
		case target == "": // a link may dangle
			err = statErr
		}
		if err != nil {
			return nil, err
		}
		_, _ = h.Write(joinArgs([]string{e.Name(), kind, target, string(sum)}))
	}
	return h.Sum(nil), nil
}
