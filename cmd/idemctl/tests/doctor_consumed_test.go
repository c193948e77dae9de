//go:build unix

package tests

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// An older store can have counts of requests whose body was consumed.
func TestStoredCountsOfConsumedBodiesAreAnOrdinaryScope(t *testing.T) {
	t.Parallel()
	const scope = "idem.consumed-body"
	db := filepath.Join(t.TempDir(), "service.db")
	guard, err := idem.Open(db)
	require.NoError(t, err)
	guard.RecordEvent(idem.Event{Kind: idem.EventUnprotected, RecordKind: "http", Key: idem.Key{Scope: scope, ID: "POST /"}})
	require.NoError(t, guard.Close())
	s := newShop(t)
	code, out, _ := s.run("--db", db, "doctor")
	require.Zero(t, code, out)
	require.NotContains(t, out, "already consumed")
	code, out, _ = s.run("--db", db, "stats", "-o", "json")
	require.Zero(t, code, out)
	require.Contains(t, out, `"`+scope+`"`)
}
