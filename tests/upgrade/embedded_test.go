package upgrade_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/stored"
)

func onEmbeddedStores(t *testing.T, test func(*testing.T, *idem.Guard)) {
	t.Parallel()
	for _, release := range stored.ReleasesSince(t, root, "4e3fd3a2") {
		t.Run(release, func(t *testing.T) {
			g, err := idem.Open(stored.Unpack(t, "testdata/"+release+"/embedded.db"))
			require.NoError(t, err)
			defer func() { require.NoError(t, g.Close()) }()
			test(t, g)
		})
	}
}

func TestEmbeddedFieldsOfOldRecordsReplay(t *testing.T) {
	onEmbeddedStores(t, func(t *testing.T, g *idem.Guard) {
		for id, opts := range embeddedChoices {
			res, err := chargeEmbedded(t, g, id, embeddedOrder, append(opts, idem.WithRerunOnChange())...)
			require.NoError(t, err, id)
			require.True(t, res.Replayed, id)
		}
		retry, other := embeddedOrder, embeddedOrder
		retry.Attempt, other.ID = 2, "b"
		for _, id := range []string{"whole", "with note", "compared"} {
			res, err := chargeEmbedded(t, g, id, retry, embeddedChoices["compared"]...)
			require.NoError(t, err, id)
			require.True(t, res.Replayed, id)

			var mismatch *idem.MismatchError
			_, err = chargeEmbedded(t, g, id, other, embeddedChoices["compared"]...)
			require.ErrorAs(t, err, &mismatch, id)
			require.Equal(t, []string{"id"}, mismatch.Parts, id)
		}
	})
}

func TestOtherChoicesKeepTheirFingerprints(t *testing.T) {
	onEmbeddedStores(t, func(t *testing.T, g *idem.Guard) {
		for _, id := range []string{"whole", "full path", "ignored path"} {
			old, err := g.Store().Get(t.Context(), idem.Key{Scope: "embedded", ID: id})
			require.NoError(t, err)
			res, err := chargeEmbedded(t, g, "new "+id, embeddedOrder, embeddedChoices[id]...)
			require.NoError(t, err)
			require.Equal(t, old.Fingerprint, res.Record.Fingerprint, id)
		}
	})
}

func TestEmbeddedFieldsOfNewRecordsAreCompared(t *testing.T) {
	onEmbeddedStores(t, func(t *testing.T, g *idem.Guard) {
		for choice, renamed := range map[string]string{"compared": "full path", "only amount": "only amount", "ignored": "ignored path"} {
			for state, amount := range map[string]int{"present": 120, "omitted": 0} {
				id, order := choice+" "+state, embeddedOrder
				order.Amount = amount
				for attempt, names := range []string{choice, choice, renamed} {
					order.Attempt = attempt
					res, err := chargeEmbedded(t, g, id, order, embeddedChoices[names]...)
					require.NoError(t, err, id)
					require.Equal(t, attempt > 0, res.Replayed, id)
				}
				order.Amount = 999
				var mismatch *idem.MismatchError
				_, err := chargeEmbedded(t, g, id, order, embeddedChoices[choice]...)
				require.ErrorAs(t, err, &mismatch, id)
				require.Equal(t, []string{"price"}, mismatch.Parts, id)
			}
		}
	})
}
