package outbox_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/outbox"
)

func TestStalledPublishIsLoggedOnce(t *testing.T) {
	t.Parallel()
	for takes, lines := range map[time.Duration]int{59 * time.Second: 0, 61 * time.Second: 1, time.Hour: 1} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			settings, err := outbox.NewSettings(outbox.WithLogger(slog.NewTextHandler(&log, nil)))
			require.NoError(t, err)
			publish := func(context.Context, outbox.Event) error {
				time.Sleep(takes)
				return nil
			}
			settings.Attempt(t.Context(), publish, event("order", 1), func(f *outbox.Failure) { require.Nil(t, f) })
			synctest.Sleep(time.Hour)
			require.Equal(t, lines, strings.Count(log.String(), "a publish has not returned"), takes)
		})
	}
}
