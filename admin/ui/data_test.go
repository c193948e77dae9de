package ui_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
)

func TestRemoveNamesData(t *testing.T) {
	t.Parallel()
	for kind, says := range map[string]string{
		"table":        "no retry brings it back",
		"table.unique": "can be inserted twice",
		"fsm":          "loses its state",
		"token":        "rejected as unknown",
		"debounce":     "lets the next call through",
		"intent":       "gets a new key",
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, ui.Config{AllowWrites: true})
			rec := idem.Record{Key: key("1"), State: idem.Completed, Kind: kind, ExpiresAt: time.Now().Add(time.Hour)}
			_, err := s.guard.Store().Create(t.Context(), rec)
			require.NoError(t, err)
			confirm := s.page(t, "remove?key=order%2F1")
			require.Contains(t, confirm, "data of kind "+kind+", not an idempotency key")
			for _, page := range []string{confirm, s.page(t, "bulk?do=remove&all=yes&kind="+kind)} {
				require.Contains(t, page, says)
				require.NotContains(t, page, "run the work again")
			}
		})
	}
}

func TestOpenDataIsNoAttempt(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"token", "intent"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, ui.Config{AllowWrites: true})
			until := time.Now().Add(time.Hour)
			rec := idem.Record{Key: key("1"), State: idem.Processing, Kind: kind, Attempt: 1, LeaseUntil: until, ExpiresAt: until}
			_, err := s.guard.Store().Create(t.Context(), rec)
			require.NoError(t, err)
			status, rejection := s.get(t, "remove?key=order%2F1")
			require.Equal(t, http.StatusConflict, status)
			record := s.page(t, "record?key=order%2F1")
			require.Contains(t, record, "no attempt is running")
			preview := s.page(t, "bulk?do=remove&all=yes&kind="+kind)
			require.Contains(t, preview, "1 × still open")
			require.NotRegexp(t, "An attempt|Attempt in progress|heartbeat", rejection+record+preview)
		})
	}
}

func TestStoredDataIsNoResult(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	marks, now := "w:MarkedMarked", time.Now()
	for _, kind := range []string{"table", "table.unique", "fsm", "debounce", "token", "func"} {
		_, err := s.guard.Store().Create(t.Context(), idem.Record{
			Key: key(kind), State: idem.Completed, Kind: kind, Owner: marks,
			CreatedAt: now.Add(-time.Hour), UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
		})
		require.NoError(t, err)
		page := s.page(t, "record?key=order%2F"+kind)
		if kind == "func" { // a store may give its processes any name
			require.Contains(t, page, marks)
			continue
		}
		require.Regexp(t, "(?s)This record is data.*Created.*Last changed.*Record expires", page)
		require.NotRegexp(t, "Duplicates|claimed|Attempt|Result|"+marks, page)
	}
}
