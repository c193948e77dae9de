package ui_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin/ui"
)

func TestRecordPagesPromiseNoRetryAfterThePeriod(t *testing.T) {
	t.Parallel()
	promise := regexp.MustCompile(`retries it|runs? the work|does the work|this key runs|Allow retry`)
	s := newSite(t, ui.Config{AllowWrites: true})
	for period, promised := range map[string]bool{"@2020-01-01@UTC": false, "@2999-01-01@UTC": true} {
		for _, state := range []string{"retryable", "interrupted"} {
			s.item(t, state+period, state, "exit code 1", nil)
			query := "?key=" + key(state+period).String()
			record, remove, form := s.page(t, "record"+query), s.page(t, "remove"+query), s.page(t, "settle"+query)
			_, confirm := s.fill(t, form, "settle", "verdict", "retry", "reason", "checked")
			status, done := s.fill(t, confirm, "settle")
			require.Equal(t, 200, status, done)
			for _, page := range []string{record, remove, form, confirm, done} {
				require.Equal(t, promised, promise.MatchString(page), page)
			}
		}
	}
}

func TestOverviewMentionsPeriodsOnlyForPeriodicKeys(t *testing.T) {
	t.Parallel()
	for id, mentioned := range map[string]bool{"a": false, "a@2020-01-01@UTC": true} {
		s := newSite(t, ui.Config{})
		s.item(t, id, "interrupted", "exit code 1", nil)
		require.Equal(t, mentioned, strings.Contains(s.page(t, ""), "has ended"), id)
	}
}
