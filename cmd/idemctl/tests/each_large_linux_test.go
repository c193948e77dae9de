package tests

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// Beyond the first thousand, completed items are found in an index.
func TestEachComparesTheRowsOfALongTable(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newShop(t)
	var table strings.Builder
	table.WriteString("id,name\n")
	for i := range 1100 {
		fmt.Fprintf(&table, "%d,name%[1]d\n", i)
	}
	call := func(text string) (int, string) {
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "rows"), []byte(text), 0o600))
		code, _, errOut := s.run("each", "--scope", "s", "-j", "8", "--format", "csv", "--key", "{id}", "-a", "rows", "--", "true", "{name}")
		return code, errOut
	}
	code, errOut := call(table.String())
	require.Zero(t, code, errOut)
	code, errOut = call(strings.Replace(table.String(), "name1090", "edited", 1))
	require.Equal(t, 1, code, errOut)
	require.Contains(t, errOut, "s/1090 failed: column name changed")
	require.Contains(t, errOut, "1,099 skipped, 1 failed")
}
