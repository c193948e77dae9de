package main

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestQuestions runs the README's commands after a night in which one file healed and one did not.
func TestQuestions(t *testing.T) {
	needs.Markdown(t)
	readme, err := os.ReadFile("README.md")
	require.NoError(t, err)
	commands := regexp.MustCompile(`(?m)^idemctl (.*)$`).FindAllStringSubmatch(string(readme), -1)
	require.Len(t, commands, 2)
	idemctl := filepath.Join(t.TempDir(), "idemctl.exe") // Windows needs the extension
	out, err := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", idemctl, "../../cmd/idemctl").CombinedOutput()
	require.NoError(t, err, string(out))

	t.Chdir(t.TempDir())
	files := []string{"healed", "stuck"}
	for _, name := range files {
		require.NoError(t, os.WriteFile(name, []byte(name), 0o600))
	}
	night := func(context.Context, file) (string, error) { return "", errOffline }
	require.ErrorIs(t, uploadAll(t.Context(), "uploads.db", files, night), errOffline)
	ageFailures(t, 8*time.Hour)
	morning := func(_ context.Context, f file) (string, error) {
		return "", map[string]error{"stuck": io.ErrClosedPipe}[filepath.Base(f.Path)]
	}
	backoff := batch.With(idem.WithBackoff(time.Hour))
	require.ErrorIs(t, uploadAll(t.Context(), "uploads.db", files, morning, backoff), io.ErrClosedPipe)
	require.ErrorIs(t, uploadAll(t.Context(), "uploads.db", files, morning, backoff), idem.ErrInProgress)

	for i, want := range []string{
		`(?s)closed pipe +upload/\S+stuck\n.*have healed.*503 Service Unavailable +upload/\S+healed\n`,
		`^KEY.*\nupload/\S+stuck +retryable .* 2 since 8h ago\n$`,
	} {
		cmd := exec.CommandContext(t.Context(), idemctl, strings.Fields(commands[i][1])...)
		cmd.Env, cmd.Stderr = append(os.Environ(), "IDEM_FORCE_TTY=300", "NO_COLOR=1"), t.Output()
		out, err := cmd.Output()
		require.NoError(t, err)
		require.Regexp(t, want, string(out))
	}
}

// ageFailures moves the failures of all records into the past.
func ageFailures(t *testing.T, by time.Duration) {
	store, err := idem.OpenTransient(t.Context(), "uploads.db", idem.BoltConfig{})
	require.NoError(t, err)
	for rec, err := range store.Scan(t.Context(), idem.Query{Prefix: "upload/"}) {
		require.NoError(t, err)
		h := *rec.Failures
		h.Since, h.LastAt = h.Since.Add(-by), h.LastAt.Add(-by)
		rec.Failures = &h
		_, err = store.Swap(t.Context(), rec.Version, rec)
		require.NoError(t, err)
	}
	require.NoError(t, store.Close())
}
