package upgrade_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// The script "record" compiles this file against each release that has OpenShared.

// openShared opens a shared file until the test ends.
func openShared(t *testing.T, path string) *idem.Guard {
	g, err := idem.OpenShared(path, stored.Options()...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return g
}
