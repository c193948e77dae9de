package tests

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestOlderThanSparesTheItemsOfAPausedPipe(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	const each = "idemctl each --scope s -- true {}"
	code, _ := s.startProgram("sh", "-c", "echo a | "+each).end(t)
	require.Zero(t, code)
	s.rewrite(func(rec *idem.Record) {
		then := rec.UpdatedAt.AddDate(0, 0, -2)
		rec.CreatedAt, rec.StartedAt, rec.UpdatedAt = then, then, then
	})
	old := func() string { return s.exits(0, "purge", "--dry-run", "--older-than", "1d", "-o", "name") }
	require.Equal(t, "s/a\n", old())

	paused := s.startProgram("sh", "-c", "{ echo a; until [ -e gate ]; do sleep 0.05; done; } | "+each)
	defer paused.end(t)
	defer s.openGate()
	require.Eventually(t, func() bool { return old() == "" }, 20*time.Second, 50*time.Millisecond)
}
