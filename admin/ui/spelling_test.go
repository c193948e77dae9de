package ui_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin/ui"
)

func TestSearchSpellings(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	s.interrupt(t, "7", "no answer")
	_, err := s.do(t, "77", nil)
	require.NoError(t, err)
	for query, want := range map[string][]string{
		"search=7": {"order/7", "order/77"}, "search=id_hash%3D7902699be42c": {"order/7"}, "id=77": {"order/77"},
		"state=Failed,+Completed": {"order/77"}, "older_than=30D": nil, "older_than=2001-01-01": nil,
	} {
		status, page := s.get(t, "records?"+query)
		require.Equal(t, http.StatusOK, status, query)
		require.Equal(t, want, listed(t, page), query)
	}
	_, page := s.get(t, "records?kind=fnuc")
	require.Contains(t, page, "no record of kind <bdi>fnuc</bdi>. Kinds found: <bdi>func</bdi>")
}

func TestReasonForRetryOutlivesTheRecord(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	s.interrupt(t, "7", "no answer")
	_, form := s.get(t, "settle?key=order%2F7")
	_, page := s.fill(t, form, "settle", "verdict", "retry", "reason", "not in the ledger", "sure", "yes")
	require.Contains(t, page, "not in the ledger")
	_, err := s.do(t, "7", nil)
	require.NoError(t, err)
	_, page = s.get(t, "record?key=order%2F7")
	require.Contains(t, page, "not in the ledger")
	_, page = s.get(t, "records")
	require.Equal(t, []string{"order/7"}, listed(t, page))
}

func TestTimelineOfFailedJob(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	s.interrupt(t, "7", "exit 1")
	_, page := s.get(t, "record?key=order%2F7")
	require.Contains(t, page, "Attempt interrupted")
	rec, err := s.guard.Store().Get(t.Context(), key("7"))
	require.NoError(t, err)
	rec.Resume = true
	_, err = s.guard.Store().Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)
	_, page = s.get(t, "record?key=order%2F7")
	require.Contains(t, page, "Attempt failed")
}
