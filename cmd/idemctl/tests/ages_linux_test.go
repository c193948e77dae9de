package tests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/selectortest"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// idemctl-cluster runs the same table on PostgreSQL and Redis.
func TestAges(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for how, where := range map[string]selectortest.Where{
		"file": selectortest.File, "crowded": selectortest.Crowded, "socket": selectortest.File, "addr": selectortest.Remote,
	} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(needs.SocketDir(t), "idem.db")
			access := accessTo(path)
			access.Guard = func(use func(*idem.Guard)) {
				g, err := idem.OpenShared(path)
				require.NoError(t, err)
				use(g)
				require.NoError(t, g.Close())
			}
			switch how {
			case "crowded":
				crowd(t, access)
			case "socket", "addr":
				g, err := idem.Open(path, admin.Socket(admin.Config{}))
				require.NoError(t, err)
				api := admin.New(g, admin.Config{})
				service := httptest.NewServer(api)
				t.Cleanup(func() { service.Close(); require.NoError(t, errors.Join(api.Close(), g.Close())) })
				if how == "addr" {
					access = operateBy(service.URL, access)
				}
				access.Guard = func(use func(*idem.Guard)) { use(g) }
			}
			selectortest.CheckAges(t, access, where)
		})
	}
}

// operateBy leaves only jobs to local, because they cannot use an address.
func operateBy(addr string, local selectortest.Access) selectortest.Access {
	return selectortest.Access{Run: func(ctx context.Context, args []string, out, errOut io.Writer) int {
		if args[0] == "run" || args[0] == "each" {
			return local.Run(ctx, args, out, errOut)
		}
		return accessBy("--addr", addr).Run(ctx, args, out, errOut)
	}}
}

func crowd(t *testing.T, a selectortest.Access) {
	t.Helper()
	var ids, said strings.Builder
	for i := range app.CountedKeys {
		fmt.Fprintln(&ids, i)
	}
	list := filepath.Join(t.TempDir(), "list")
	require.NoError(t, os.WriteFile(list, []byte(ids.String()), 0o600))
	require.Zero(t, a.Run(t.Context(), []string{"each", "--scope", "crowd", "--mark-done", "--file", list, "--", "true"}, &said, &said), &said)
}
