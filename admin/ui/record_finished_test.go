package ui_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
)

func TestOffersToRetryAFailureWarnOfItsSteps(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	_, err := s.do(t, "failed", idem.Permanent(errors.New("bad token")))
	require.Error(t, err)
	_, err = s.do(t, "done", nil)
	require.NoError(t, err)
	for _, id := range []string{"failed", "done"} {
		for _, path := range []string{"record", "remove"} {
			_, page := s.get(t, path+"?key=order%2F"+id)
			require.Equal(t, id == "failed", strings.Contains(page, "including its finished steps"), page)
		}
	}
}

func TestRecordPromisesOnlyAResultThatWasKept(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	s.interrupt(t, "1", "timeout")
	_, err := s.guard.Settle(t.Context(), key("1"), idem.DoneNotKept(), "checked")
	require.NoError(t, err)
	_, err = s.do(t, "1", nil)
	require.ErrorIs(t, err, idem.ErrValueNotKept)
	_, page := s.get(t, "record?key=order%2F1")
	require.Contains(t, page, "A caller that expects the result gets an error.")
	require.NotContains(t, page, "Duplicates get the result")
}
