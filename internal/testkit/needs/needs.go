// Package needs is for tests that need more than Go. These environment variables prevent skips:
//
//   - IDEM_NEEDS_PROGRAMS makes a missing program, file or privilege a failure.
//   - IDEM_NEEDS_ALL does the same, and also runs slow tests under -short.
//   - IDEM_NEEDS_PAGES runs the slow tests that read a page under -short.
package needs

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Programs skips the test where one of the programs is missing, so that the tests
// run on a machine that has only Go. In CI, which installs them, the test fails instead.
func Programs(t testing.TB, names ...string) {
	t.Helper()
	var missing []string
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		Missing(t, "this test needs %s: apt-get install %s", strings.Join(missing, " and "), strings.Join(missing, " "))
	}
}

// File is Programs for a file that a package has.
func File(t testing.TB, path, pkg string) {
	t.Helper()
	if _, err := os.Stat(path); err != nil {
		Missing(t, "this test needs %s: apt-get install %s", path, pkg)
	}
}

// Root is Programs for a test that has to become another user.
func Root(t testing.TB) {
	t.Helper()
	if os.Getuid() != 0 {
		Missing(t, "this test needs root, to become another user")
	}
}

// Mounts is Programs for a test that mounts file systems in a namespace of its own. It tries a mount, because some systems, such as
// Ubuntu 24.04, allow the namespace and deny the mount.
func Mounts(t testing.TB) {
	t.Helper()
	args := []string{"--mount"}
	if os.Geteuid() != 0 {
		args = append(args, "--map-root-user")
	}
	args = append(args, "mount", "-t", "tmpfs", "tmpfs", t.TempDir())
	out, err := exec.CommandContext(t.Context(), "unshare", args...).CombinedOutput()
	if err != nil {
		Missing(t, "this test needs unshare, mount and permission to mount in a namespace: %v: %s", err, out)
	}
}

// Time skips a test that takes seconds even at its smallest size, under -short and without IDEM_NEEDS_ALL.
func Time(t testing.TB) {
	t.Helper()
	if testing.Short() && os.Getenv("IDEM_NEEDS_ALL") == "" {
		t.Skip("this test takes several seconds: run it without -short")
	}
}

// Page is Time for a test that executes a page, an example or the help. An edit of the text can
// break it, so IDEM_NEEDS_PAGES also runs it.
func Page(t testing.TB) {
	t.Helper()
	if os.Getenv("IDEM_NEEDS_PAGES") == "" {
		Time(t)
	}
}

// Markdown begins a test that reads a page, itself or through a helper or a script. It skips the
// test in the stages of .ci/full that run without the pages, which set IDEM_WITHOUT_MARKDOWN.
// Call it in the test function itself, where .ci/pages finds it.
func Markdown(t testing.TB) {
	t.Helper()
	if os.Getenv("IDEM_WITHOUT_MARKDOWN") != "" {
		t.Skip("this test reads Markdown, so it runs in the stage pages of .ci/full")
	}
}

// Missing is Programs for a caller that has looked for the program itself.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	if os.Getenv("IDEM_NEEDS_PROGRAMS") != "" || os.Getenv("IDEM_NEEDS_ALL") != "" {
		t.Fatalf(format, args...)
	}
	t.Skipf(format, args...)
}

// Kernel is Missing for what CI cannot install, such as a file system. Only IDEM_NEEDS_ALL makes
// that a failure.
func Kernel(t testing.TB, format string, args ...any) {
	t.Helper()
	if os.Getenv("IDEM_NEEDS_ALL") != "" {
		t.Fatalf(format, args...)
	}
	t.Skipf(format, args...)
}
