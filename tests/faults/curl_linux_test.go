package faults

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// curl runs under idemctl run, with the exit codes and options that the manual lists for it.
type curl struct{ idemctl, unknownCodes, options string }

func newCurl(t *testing.T) curl {
	needs.Programs(t, "curl")
	page, err := os.ReadFile("../../docs/jobs-reference.md")
	require.NoError(t, err)
	unwrapped := strings.ReplaceAll(string(page), "\\\n", " ")
	listed := regexp.MustCompile(`--unknown-codes ([\d,-]+) .*curl (.*) http://`).FindStringSubmatch(unwrapped)
	require.NotNil(t, listed, "docs/jobs-reference.md shows no curl command with --unknown-codes")

	idemctl := filepath.Join(t.TempDir(), "idemctl")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-C", "../..", "-buildvcs=false", "-ldflags=-s", "-o", idemctl, "./cmd/idemctl").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return curl{idemctl, listed[1], listed[2]}
}

func (c curl) start(t *testing.T, s *site) func() outcome {
	serveHTTP(t, s, "http")
	dir := t.TempDir()
	args := []string{
		"run", "--key", "charge-17", "--unknown-codes", c.unknownCodes, "--",
		"curl", "-q", "-sS", "http://" + s.front.address + "/charge",
	}
	args = append(args, strings.Fields(c.options)...)
	if s.fault.timeout {
		args = append(args, "--max-time", "0.3")
	}
	idemctl := func(args ...string) ([]byte, error) {
		cmd := exec.CommandContext(t.Context(), c.idemctl, append([]string{"--db", filepath.Join(dir, "jobs.db")}, args...)...)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir}
		cmd.Stderr = t.Output()
		return cmd.Output()
	}
	return func() outcome {
		if _, err := idemctl(args...); err == nil {
			return completed
		}
		listed, err := idemctl("list", "--state", "interrupted") // the first run exits with curl's code in either case
		require.NoError(t, err)
		if strings.Contains(string(listed), "charge-17") {
			return interrupted
		}
		return released
	}
}
