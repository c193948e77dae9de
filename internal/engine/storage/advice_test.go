package storage

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAdviceIsGivenOnce(t *testing.T) {
	corrupt := fmt.Errorf("%w: record %q", ErrCorrupt, "run/idemctl ls")
	advised := fmt.Errorf("open: %w", Advise(corrupt, RunSalvage))
	require.ErrorIs(t, advised, ErrCorrupt)
	require.ErrorContains(t, advised, RunSalvage)
	require.Equal(t, advised, Advise(advised, RunCheck))
	require.Equal(t, ErrFull, Advise(ErrFull, RunCheck))
}
