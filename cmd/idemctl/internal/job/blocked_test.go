package job

import (
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

func TestMarkGivesUpOnALockedFile(t *testing.T) {
	t.Parallel()
	a := &app.App{Out: io.Discard, Err: io.Discard, Getenv: func(string) string { return "" }}
	a.Flags.DB, a.Flags.LockTimeout = filepath.Join(t.TempDir(), "idem.db"), time.Hour
	defer a.Close()
	r := &Call{App: a, Key: idem.Key{Scope: "run", ID: "k"}, Flags: Flags{Retention: time.Hour, Lease: time.Minute}}
	_, err := r.Open(t.Context())
	require.NoError(t, err)
	holder, err := a.Hold(t.Context(), app.Write)
	require.NoError(t, err)
	release := time.AfterFunc(30*time.Second, func() { _ = holder.Close() })

	blockers := Blockers{owners: map[idem.Key]string{r.Key: "owner"}}
	blockers.Mark(r.Store)
	require.True(t, release.Stop(), "Mark waited for the holder")
	require.NoError(t, holder.Close())
}
