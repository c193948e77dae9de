package ui_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/internal/convention/expiry"
)

func TestDataWithoutRetentionNeverExpires(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	for _, kind := range []string{"table", "table.unique", "fsm"} {
		_, err := s.guard.Store().Create(t.Context(), idem.Record{
			Key: key(kind), State: idem.Completed, Kind: kind, CreatedAt: time.Now(), ExpiresAt: expiry.Forever,
		})
		require.NoError(t, err)
		page := s.page(t, "record?key=order%2F"+kind)
		require.Regexp(t, "(?s)It never expires.*Record never expires", page)
		require.NotContains(t, page, expiry.Forever.Format(time.DateOnly))
	}
}
