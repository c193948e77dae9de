package tests

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// In the terminal's session, Ctrl-Z could stop an item before exec, and nothing would resume it.
func TestEachItemsLeaveTheTerminal(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	_, args := s.eachOf(1, `read -r _ _ _ _ _ session _ </proc/$$/stat; [ $session = $$ ]`)
	cmd, terminal := onTerminal(t, s.dir, args...)
	require.Contains(t, readUntil(t, terminal, ""), "1 completed")
	require.NoError(t, cmd.Wait())
}
