package change

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/inspect/selector"
)

func TestResolveSkipsAttemptsAfterThePreview(t *testing.T) {
	t.Parallel()
	a, _ := newTestApp(t, 3)
	interrupt := func(id string) (rec idem.Record) {
		require.NoError(t, a.Turns(t.Context(), func(s app.Store) (more bool, err error) {
			rec, err = s.Get(t.Context(), idem.Key{Scope: "charge", ID: id})
			require.NoError(t, err)
			rec.State = idem.Interrupted
			rec, err = s.Swap(t.Context(), rec.Version, rec)
			return false, err
		}))
		return rec
	}
	interrupt("0000")
	stale := interrupt("0001")
	c := &resolveCommand{selection: selection{App: a, filter: records.Filter{Selector: selector.Selector{Prefix: "charge/"}}}, retry: true, reason: "checked", retention: time.Hour}
	plan, err := c.preview(t.Context())
	require.NoError(t, err)
	interrupt("0001")
	interrupt("0002")

	var exit *app.ExitError
	require.ErrorAs(t, c.apply(t.Context(), plan), &exit)
	require.Equal(t, app.ExitPartial, exit.Code)
	require.ErrorIs(t, a.Turns(t.Context(), func(s app.Store) (bool, error) {
		_, err := c.resolution().Apply(t.Context(), s, &stale)
		return false, err
	}), idem.ErrConflict)
	require.EqualValues(t, 3, countRecords(t, a), "two keys and the reason for releasing the third")
}
