package change

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/chunks"
	"github.com/idembolt/idem/internal/convention/kind"
)

// A purge that is stopped after its last record leaves chunks without an owner.
func TestRerunOfAPurgeRemovesChunks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		args []string
		code int
		left int64
	}{
		"key":         {args: []string{"charge/1"}, code: app.ExitNotFound},
		"condition":   {args: []string{"--scope", "charge"}},
		"expired":     {args: []string{"--expired"}},
		"another key": {args: []string{"charge/2"}, code: app.ExitNotFound, left: 2},
		"dry run":     {args: []string{"--scope", "charge", "--dry-run"}, left: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _ := newTestApp(t, 0)
			for _, chunkKind := range []string{kind.RunChunk, kind.HTTPChunk} {
				require.NoError(t, a.Use(t.Context(), app.Write, func(s app.Store) error {
					w := chunks.NewWriter(s, chunks.Value{Kind: chunkKind, Key: idem.Key{Scope: "charge", ID: "1"}, Version: 1}, 1<<20, time.Hour)
					w.Add([]byte("output"))
					w.Finish()
					return w.Err()
				}))
			}

			cmd := newPurgeCommand(a)
			require.NoError(t, cmd.ParseFlags(append([]string{"--yes"}, c.args...)))
			cmd.SetContext(t.Context())
			require.Equal(t, c.code, a.Report(t.Context(), cmd.RunE(cmd, cmd.Flags().Args())))
			require.Equal(t, c.left, countRecords(t, a))
		})
	}
}
