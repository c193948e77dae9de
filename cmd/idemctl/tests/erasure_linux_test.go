package tests

import (
	"bytes"
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestPrintedErasure plants a customer's address with a label for each place, and looks for the labels in the store's files.
func TestPrintedErasure(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	const other = `for scope in pay:acme2 pay:acme@2000.example; do
		idemctl run --scope $scope --key one -- sh -c 'echo sent >>log'
	done`
	const plant = `set -e
		idemctl run --scope pay:acme --key one -- echo cus_7Hq2LmX9aB4k+result.
		idemctl run --scope pay:acme --key two -- sh -c 'seq 30000; echo cus_7Hq2LmX9aB4k+large.' >/dev/null
		! idemctl run --scope pay:acme --key three -- ./cus_7Hq2LmX9aB4k+error.
		! echo x | idemctl each --scope mail:acme --once-per month -- sh -c 'echo cus_7Hq2LmX9aB4k+periodic. >&2; exit 1' sh {}
		! echo x | idemctl each --scope mail:acme --once-per boot -- sh -c 'echo cus_7Hq2LmX9aB4k+boot. >&2; exit 1' sh {}
		! idemctl run --scope pay:acme --key four -- sh -c 'kill -9 $$'
		idemctl resolve pay:acme/four --retry --reason cus_7Hq2LmX9aB4k+reason.`
	for start, remains := range map[string][]string{
		"idemctl purge --scope '*:acme'": {"reason"},
		"idemctl purge --keep-keys":      {"reason"},
		"idemctl purge --kind idem.":     {"boot", "error", "large", "periodic", "result"},
	} {
		t.Run(start, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.shell(t, other)
			s.shell(t, plant)
			require.Equal(t, []string{"boot", "error", "large", "periodic", "reason", "result"}, plantedLabels(t, s.dir))
			confirmed := strings.ReplaceAll(printedFrom(t, "backup.md", start, "```"), "--keep-keys", "--keep-keys --yes")
			s.shell(t, "set -e\n"+confirmed)
			require.Equal(t, remains, plantedLabels(t, s.dir))
			s.shell(t, other)
			require.Equal(t, []string{"sent", "sent"}, s.lines("log"), "the other customers' keys must remain")
		})
	}
}

func plantedLabels(t *testing.T, dir string) (labels []string) {
	t.Helper()
	planted := regexp.MustCompile(`cus_7Hq2LmX9aB4k\+([a-z]+)\.`)
	shortOutput := base64.StdEncoding.AppendEncode(nil, []byte("cus_7Hq2LmX9aB4k+result.")) // as it is stored
	names, err := filepath.Glob(filepath.Join(dir, "idem.db*"))
	require.NoError(t, err)
	for _, name := range names {
		content, err := os.ReadFile(name)
		require.NoError(t, err)
		if bytes.Contains(content, shortOutput) {
			labels = append(labels, "result")
		}
		for _, match := range planted.FindAllSubmatch(content, -1) {
			labels = append(labels, string(match[1]))
		}
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}
