package cli_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/outbox"
)

func TestOnlyATerminalHasADefaultLimit(t *testing.T) {
	t.Parallel()
	const all = 120
	path := filepath.Join(t.TempDir(), "idem.db")
	store, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
	require.NoError(t, err)
	events, err := outbox.New(store)
	require.NoError(t, err)
	for i := range all {
		id, now := fmt.Sprint(i), store.Now()
		_, err := store.Create(t.Context(), idem.Record{
			Key: idem.Key{Scope: "s", ID: id}, State: idem.Completed, CreatedAt: now, ExpiresAt: now.Add(time.Hour),
		})
		require.NoError(t, errors.Join(err, store.Update(t.Context(), func(tx *idem.Tx) error {
			return events.Append(tx, outbox.Event{ID: id, AggregateType: "order", AggregateID: id, Type: "Placed"})
		})))
	}
	require.NoError(t, store.Close())
	for _, command := range []string{"ls", "ls --sort age", "outbox ls"} {
		for _, c := range []struct {
			columns, flags string
			want           int
		}{{"", "", all}, {"", "--limit 100", 100}, {"80", "", 100}, {"80", "--limit 0", all}} {
			var out, errOut strings.Builder
			env := map[string]string{"IDEM_FORCE_TTY": c.columns}
			args := append(strings.Fields(command+" -o name "+c.flags), "--db", path)
			code := cli.Run(t.Context(), args, strings.NewReader(""), &out, &errOut, func(name string) string { return env[name] })
			require.Zero(t, code, errOut.String())
			require.Len(t, strings.Fields(out.String()), c.want, "%s %v", command, c)
		}
	}
}
