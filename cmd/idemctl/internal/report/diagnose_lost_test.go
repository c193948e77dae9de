package report

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestDiagnoseLostPromisesNoWorkingKeys: the name of a loss does not show its extent, and a corrupt journal blocks every key.
func TestDiagnoseLostPromisesNoWorkingKeys(t *testing.T) {
	t.Parallel()
	lost := found(t, func(s *statistics) { s.info.Loss = "idem.lost/1" })["lost-records"]
	require.Contains(t, lost.Why, "every key, including new ones")
	require.NotContains(t, lost.Why, "Other keys")
	require.Contains(t, lost.Commands, "idemctl purge --damaged idem.lost/1")
}
