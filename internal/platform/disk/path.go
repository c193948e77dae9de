package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// This file makes a user's path safe for package filepath, which removes ".." as text. Unix
// first follows a symbolic link before "..", and so finds another file. The link may also be
// part of the working directory, which os.Getwd reports as the shell entered it.

// ResolvePath returns a path of the file that the system finds at path, and that filepath.Abs, Dir
// and Join do not turn into another file. That is path itself wherever possible. The file need
// not exist, but the directories before a ".." must. A link in the last element is not followed.
func ResolvePath(path string) (string, error) {
	end := strings.LastIndex("/"+path+"/", "/../")
	if end < 0 || runtime.GOOS == "windows" { // Windows also removes ".." as text
		return path, nil
	}
	end += len("..")
	dir, rest := path[:end], path[end:]
	if _, err := os.Stat(dir); err != nil {
		return "", fmt.Errorf("cannot follow the \"..\" in %s: %w", path, err)
	}
	shortened, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if sameFile(dir, shortened) && sameFile(dir, filepath.Clean(dir)) {
		return path, nil
	}
	if dir, err = withoutLinks(dir); err != nil {
		return "", err
	}
	return filepath.Join(dir, rest), nil
}

// AbsPath is filepath.Abs for the file that the system finds at path.
func AbsPath(path string) (string, error) {
	resolved, err := ResolvePath(path)
	if err != nil {
		return "", err
	}
	return filepath.Abs(resolved)
}

// ResolveStorePath is ResolvePath for a store. It rejects the path if removing ".." as text leads to
// another file: earlier releases kept their records there, and ignoring those would repeat work.
func ResolveStorePath(path string) (string, error) {
	resolved, unresolved := ResolvePath(path)
	if unresolved == nil && resolved == path {
		return path, nil
	}
	earlier, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if info, err := os.Lstat(earlier); err != nil || !info.Mode().IsRegular() {
		return resolved, unresolved
	}
	if unresolved != nil { // not wrapped, because the store must not pass for a missing one
		return "", fmt.Errorf("%s; earlier releases opened %s, which exists: name it without \"..\"", unresolved.Error(), earlier)
	}
	if sameFile(filepath.Dir(earlier), filepath.Dir(resolved)) { // a hard link would have another journal
		return resolved, nil
	}
	return "", fmt.Errorf("%s leads through a symbolic link to %s, but earlier releases opened %s, which exists: "+
		"name the store that has your records without \"..\"", path, resolved, earlier)
}

// PathBeside returns the path of name, which is relative to the directory of file. Unlike
// filepath.Join, it leaves each ".." to the system.
func PathBeside(file, name string) string {
	dir, _ := filepath.Split(file)
	return dir + name
}

// withoutLinks returns the absolute path of an existing directory, without links and "..".
func withoutLinks(dir string) (string, error) {
	if !filepath.IsAbs(dir) {
		working, err := os.Getwd()
		if err != nil {
			return "", err
		}
		dir = working + "/" + dir
	}
	return filepath.EvalSymlinks(dir)
}

func sameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}
