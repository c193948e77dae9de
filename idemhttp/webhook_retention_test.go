package idemhttp_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

func TestWebhookRetention(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	hook, own := options{idemhttp.Webhook(nil)}, idem.Policy{Retention: day, Lease: time.Minute}
	for name, tt := range map[string]struct {
		guard []idem.Option
		route options
		want  time.Duration
	}{
		"no choice":          {nil, hook, 35 * day},
		"only a recovery":    {[]idem.Option{idem.WithRecovery(idem.Rerun())}, hook, 35 * day},
		"guard's policy":     {[]idem.Option{idem.WithPolicy(own)}, hook, day},
		"guard's preset":     {[]idem.Option{idem.WithPolicy(idem.Payments)}, hook, 35 * day},
		"guard's retention":  {[]idem.Option{idem.WithRetention(day)}, hook, day},
		"a longer retention": {[]idem.Option{idem.WithRetention(90 * day)}, hook, 90 * day},
		"route's policy":     {nil, options{idemhttp.Policy(own), idemhttp.Webhook(nil)}, day},
		"route's preset":     {nil, options{idemhttp.Policy(idem.API), idemhttp.Webhook(nil)}, 35 * day},
		"preset, no webhook": {nil, options{idemhttp.Policy(idem.Payments)}, 3 * day},
		"no webhook":         {nil, nil, day},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			guard, runs := newGuard(t, tt.guard...), 0
			delivery{opts: tt.route}.send(t, guard, receipts(&runs))
			rec, err := guard.Store().Get(t.Context(), idem.Key{Scope: "test", ID: "k"})
			require.NoError(t, err)
			require.Equal(t, tt.want, rec.ExpiresAt.Sub(rec.UpdatedAt))
			require.Equal(t, guard.Policy().OnInterrupted.Kind(), rec.OnInterrupted)
		})
	}
}
