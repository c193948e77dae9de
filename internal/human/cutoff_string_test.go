package human_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/human"
)

func TestCutoffIsWrittenAsTyped(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"7d", "24h", "36h", "1h30m", "10m", "1m10s", "1h0m5s", "30s", "500ms"} {
		cutoff, err := human.ParseCutoff(text, time.UTC)
		require.NoError(t, err)
		require.Equal(t, text, cutoff.String())
	}
}
