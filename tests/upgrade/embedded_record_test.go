//go:build record

package upgrade_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/stored"
)

func TestRecordEmbedded(t *testing.T) {
	path := os.Getenv("RECORD_STORE")
	stored.Create(t, path)
	g, err := idem.Open(path)
	require.NoError(t, err)
	for id, opts := range embeddedChoices {
		_, err := chargeEmbedded(t, g, id, embeddedOrder, opts...)
		require.NoError(t, err)
	}
	require.NoError(t, g.Close())
}
