package tests

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachStopsInAnOutage(t *testing.T) {
	t.Parallel()
	for flags, runs := range map[string]int{"": 10, "-q": 10, "--max-failures 0": 14, "--max-failures 12": 12, "--on-interrupted rerun": 14} {
		s := newShop(t)
		code, _ := s.startProgram("sh", "-c", `seq 14 | idemctl each --scope s `+flags+` -- sh -c 'echo >>ran; exit 124' sh {} 2>summary`).end(t)
		require.NotZero(t, code, flags)
		ran, err := os.ReadFile(filepath.Join(s.dir, "ran"))
		require.NoError(t, err)
		require.Len(t, ran, runs, flags)
		summary, err := os.ReadFile(filepath.Join(s.dir, "summary"))
		require.NoError(t, err)
		require.Equal(t, runs == 10, strings.Contains(string(summary), "stopped at 10 interrupted in a row"), "%s", summary)
	}
}
