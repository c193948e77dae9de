package cli_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestImportsRemoveExpiredRecords(t *testing.T) {
	const keys = 400
	succeed := func(m *machine, stdin string, args ...string) (out string) {
		m.really(func() {
			p := m.idemctl(nil, stdin, args...)
			require.Zero(m.t, p.code, p.err)
			out = p.out
		})
		return out
	}
	lists, exports := newMachine(t), newMachine(t)
	for night := range 3 {
		var list strings.Builder
		list.WriteString("key,expires_at\n")
		for i := range keys {
			fmt.Fprintf(&list, "order-%d-%d,%s\n", night, i, lists.now.Add(12*time.Hour).Format(time.RFC3339))
		}
		succeed(lists, list.String(), "import", "-", "--scope", "orders", "--format", "csv", "--dry-run")
		if night > 0 {
			require.Len(t, strings.Fields(succeed(lists, "", "ls", "--state", "expired", "--limit", "0", "-o", "name")), keys, "a dry run removes nothing")
		}
		succeed(lists, list.String(), "import", "-", "--scope", "orders", "--format", "csv")
		succeed(exports, succeed(lists, "", "export", "--with-secret"), "import", "-")
		for name, m := range map[string]*machine{"key list": lists, "export": exports} {
			require.Empty(t, succeed(m, "", "ls", "--state", "expired", "-o", "name"), name)
			require.Len(t, strings.Fields(succeed(m, "", "ls", "--limit", "0", "-o", "name")), keys, name)
			m.now = m.now.Add(24 * time.Hour)
		}
	}
}
