package stored

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// Fixture returns the content of a recorded file, decompressed if its name ends in .gz.
// It skips the test in a downloaded module, if that omits the file.
func Fixture(t *testing.T, file string) []byte {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		SkipIfOmitted(t, file)
		t.Fatalf("%v: restore the fixture from git, or run tests/upgrade/record for a new commit", err)
	}
	if filepath.Ext(file) != ".gz" {
		return data
	}
	z, err := gzip.NewReader(bytes.NewReader(data))
	Check(t, err)
	data, err = io.ReadAll(z)
	Check(t, err)
	return data
}

// SkipIfOmitted skips the test if path lies in tests/upgrade/testdata of a downloaded module.
// A download has no nested modules, which distinguishes it from a checkout that has lost its
// fixtures.
func SkipIfOmitted(t *testing.T, path string) {
	t.Helper()
	path, err := filepath.Abs(path)
	Check(t, err)
	root, _, found := strings.Cut(filepath.ToSlash(path), "/tests/upgrade/testdata")
	if !found {
		return
	}
	_, err = os.Stat(filepath.Join(root, "idempg", "go.mod"))
	if os.IsNotExist(err) {
		t.Skip("the downloaded module omits tests/upgrade/testdata: run this test in a git clone")
	}
}

// Unpack copies the recorded store name.gz and its journal, if any, to a temporary directory and returns its path.
func Unpack(t *testing.T, name string) string {
	path := filepath.Join(needs.SocketDir(t), "db")
	Check(t, os.WriteFile(path, Fixture(t, name+".gz"), 0o600))
	for _, suffix := range []string{".journal", "-wal"} {
		if _, err := os.Stat(name + suffix + ".gz"); err == nil {
			Check(t, os.WriteFile(path+suffix, Fixture(t, name+suffix+".gz"), 0o600))
		}
	}
	return path
}

// Create makes a file store whose clock reads the year 2200. A store's clock never goes back, so every copy resumes
// at the moment of its last write, and no record expires between recording and replay.
func Create(t *testing.T, path string) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)))
		input(1)(&Run{T: t, Guard: Open(t, path), Key: idem.Key{Scope: "case", ID: "clock"}, Writing: true})
	})
}

// Open opens a file store until the test ends. Its journal is small, so that the cases fill several segments.
func Open(t *testing.T, path string) *idem.Guard {
	g, err := idem.Open(path, append(Options(), idem.WithBolt(idem.BoltConfig{SegmentBytes: 512 << 10}))...)
	Check(t, err)
	t.Cleanup(func() { Check(t, g.Close()) })
	return g
}
