package serve

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/proxy"
)

func TestDescribeRoutesWithScopes(t *testing.T) {
	var said strings.Builder
	a := new(app.App)
	a.Err = &said
	describe(a, &proxy.Config{Routes: []proxy.Route{{Pattern: "POST /a", Scope: "a"}}})
	require.Equal(t, "idemctl: protecting POST /a under the scope of each route\n", said.String())
}
