//go:build unix

package pages

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Clone copies the working tree to the new directory dir. It omits what a fresh clone lacks, and
// the tests, so that no page can run the test that executes it.
func Clone(root, dir string) error {
	omitted := []string{".git", "dist", "node_modules", "testdata", "tests"}
	return fs.WalkDir(os.DirFS(root), ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(omitted, entry.Name()):
			return fs.SkipDir
		case entry.IsDir():
			return os.Mkdir(filepath.Join(dir, file), 0o700)
		case entry.Type().IsRegular() && !strings.Contains(entry.Name(), ".db"):
			return copyFile(file, root, dir)
		}
		return nil
	})
}

// HelloModule creates the quick start's module in dir. It takes idem's requirements and checksums,
// so it needs no go mod tidy.
func HelloModule(ctx context.Context, root, dir string) error {
	if err := errors.Join(copyFile("go.mod", root, dir), copyFile("go.sum", root, dir)); err != nil {
		return err
	}
	const idem = "github.com/idembolt/idem"
	edit := exec.CommandContext(ctx, "go", "mod", "edit", "-module=hello",
		"-require="+idem+"@v0.0.0-00010101000000-000000000000", "-replace="+idem+"="+root)
	edit.Dir = dir
	if out, err := edit.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", edit, err, out)
	}
	return nil
}

func copyFile(file, from, to string) error {
	data, err := os.ReadFile(filepath.Join(from, file))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(to, file), data, 0o600)
}

// FreePort returns a loopback port that can replace a page's 8080.
func FreePort() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	_, port, err := net.SplitHostPort(listener.Addr().String())
	return port, errors.Join(err, listener.Close())
}
