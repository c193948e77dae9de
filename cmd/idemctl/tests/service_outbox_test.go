//go:build unix

package tests

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/token"
)

// TestOutboxBesideAService has the commands for events say the same of a running service as of the file, and change it: one
// event is put back, one dropped.
func TestOutboxBesideAService(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newShop(t)
	file, err := idem.OpenBoltStore(t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{})
	require.NoError(t, err)
	for _, event := range [][]string{{"e-1", "s3cret\x1b[2J"}, {"e-2", "two"}, {"e-\u202e3", "three"}} {
		require.NoError(t, writeEvent(t.Context(), file, event))
	}
	require.NoError(t, park(t.Context(), file, []string{"no \x1b[2J broker"}))
	require.NoError(t, writeEvent(t.Context(), file, []string{"e-4", "four"}))
	require.NoError(t, file.Close())

	calls := [][]string{
		{"outbox", "ls"},
		{"outbox", "ls", "--parked"},
		{"outbox", "ls", "--parked", "-o", "json", "--payload"},
		{"outbox", "ls", "--parked", "--limit", "2", "-o", "csv"},
		{"outbox", "ls", "--after", "3", "-o", "jsonl"},
		{"outbox", "drop", "e-2", "none", "--dry-run", "-o", "json"},
		{"__complete", "outbox", "retry", "e"},
		{"outbox", "ls", "--bucket", "idem.meta"},
		{"outbox", "retry", "none"},
		{"doctor"},
	}
	said := func() (all []string) {
		for _, args := range calls {
			code, out, errOut := s.run(args...)
			require.True(t, slices.Contains(args, "csv") || !strings.Contains(out+errOut, "\x1b"), "%s: %q", args, out)
			all = append(all, strings.Join([]string{strings.Join(args, " "), string(rune('0' + code)), out, errOut}, "\n"))
		}
		return all
	}
	before := said()
	g := s.serve()
	defer g.Close()
	require.Equal(t, before, said())

	code, out, errOut := s.run("outbox", "stats")
	require.Zero(t, code, errOut)
	require.Regexp(t, `(?m)^Waiting\t1$[^§]*^Parked\t3$[^§]*^Failed attempts\t3$`, out)
	code, out, errOut = s.run("metrics")
	require.Zero(t, code, errOut)
	require.Contains(t, out, `idem_outbox_parked_events{bucket="outbox"} 3`)
	code, _, errOut = s.run("outbox", "retry", "e-1")
	require.Zero(t, code, errOut)
	require.Contains(t, errOut, "Requeued 1 event")
	code, _, errOut = s.run("outbox", "drop", "e-2", "e-1", "--yes")
	require.Equal(t, 5, code, errOut)
	outboxes, ok := admin.Internal.OutboxesOf(g.Store())
	require.True(t, ok)
	stats, err := outboxes.OutboxStats(t.Context(), "")
	require.NoError(t, err)
	require.Equal(t, []uint64{2, 1}, []uint64{stats[0].Waiting, stats[0].Parked})
}

// TestTokensBesideAService: what idemctl issues the service takes, once, and the other way round.
func TestTokensBesideAService(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	g := s.serve()
	defer g.Close()
	tokens, err := token.New(g.Store(), "signup")
	require.NoError(t, err)
	code, issued, errOut := s.run("token", "issue", "--scope", "signup")
	require.Zero(t, code, errOut)
	code, out, errOut := s.run("token", "inspect", strings.TrimSpace(issued), "--scope", "signup")
	require.Zero(t, code, errOut)
	require.Contains(t, out, "State\topen")
	require.NoError(t, tokens.Consume(t.Context(), issued, ""))
	code, _, errOut = s.run("token", "consume", strings.TrimSpace(issued), "--scope", "signup")
	require.Equal(t, 1, code)
	require.Contains(t, errOut, "used")

	made, err := tokens.Issue(t.Context(), "")
	require.NoError(t, err)
	code, _, errOut = s.run("token", "consume", made.Value, "--scope", "signup")
	require.Zero(t, code, errOut)
	require.ErrorIs(t, tokens.Consume(t.Context(), made.Value, ""), token.ErrUsed)
}
