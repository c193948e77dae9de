package change

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// TestStoppedBackupAdvice follows the advice of a purge that a signal stops after its backup is written.
func TestStoppedBackupAdvice(t *testing.T) {
	t.Parallel()
	a, errOut := newTestApp(t, 3)
	c := newTestPurge(a)
	c.backup = filepath.Join(t.TempDir(), "first.jsonl")
	plan, err := c.preview(t.Context(), app.Printer{})
	require.NoError(t, err)
	require.NoError(t, c.writeBackup(t.Context(), plan))

	ctx := newFuse(t.Context(), 0)
	require.Equal(t, app.ExitInterrupt, a.Report(ctx, plan.stopped(ctx, c.delete(ctx, plan))))
	require.Regexp(t, `stopped after 0 of 3\nTry: run it again with another --backup file, and keep .*first.jsonl`, errOut.String())
	plan.Changed = 1
	var partial *app.ExitError
	require.ErrorAs(t, plan.err(), &partial)
	require.Contains(t, partial.Try, "another --backup file")

	c.backup += ".2"
	require.NoError(t, c.run(t.Context(), nil))
	require.Zero(t, countRecords(t, a))
}
