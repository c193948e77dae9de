package ui_test

import (
	"errors"
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
)

// fill sends the form of a page, with what a person adds to it.
func (s *site) fill(t *testing.T, page, action string, add ...string) (int, string) {
	t.Helper()
	form := fields(page)
	for i := 0; i < len(add); i += 2 {
		form.Set(add[i], add[i+1])
	}
	return s.send(t, http.MethodPost, action, form)
}

func TestSettleAndTheRetryThatReplaysIt(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	s.interrupt(t, "7", "no answer")
	_, form := s.get(t, "settle?key=order%2F7")
	status, confirm := s.fill(t, form, "settle", "verdict", "completed", "value", `"made after all"`, "reason", "found at the provider")
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, confirm, "Are you sure?")
	_, err := s.do(t, "7", nil)
	require.ErrorIs(t, err, idem.ErrInterrupted, "nothing is settled before the person is sure")

	status, record := s.fill(t, confirm, "settle")
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, record, "found at the provider")
	res, err := s.do(t, "7", errors.New("it ran again"))
	require.NoError(t, err)
	require.Equal(t, "made after all", res.Value)
}

func TestSettleAsFailedOrFree(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	s.interrupt(t, "failed", "no answer")
	s.interrupt(t, "free", "no answer")
	_, form := s.get(t, "settle?key=order%2Ffailed")
	_, confirm := s.fill(t, form, "settle", "verdict", "failed", "message", "the card was declined", "reason", "the bank says so")
	s.fill(t, confirm, "settle")
	_, err := s.do(t, "failed", nil)
	require.ErrorContains(t, err, "the card was declined")

	_, form = s.get(t, "settle?key=order%2Ffree")
	_, confirm = s.fill(t, form, "settle", "verdict", "retry", "reason", "nothing there")
	status, done := s.fill(t, confirm, "settle")
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, done, "The next call with this key runs.")
	res, err := s.do(t, "free", nil)
	require.NoError(t, err)
	require.Equal(t, "made", res.Value)
}

func TestIncompleteForms(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	s.interrupt(t, "7", "no answer")
	_, form := s.get(t, "settle?key=order%2F7")
	for _, add := range [][]string{
		{"reason", "because"},
		{"verdict", "completed"},
		{"verdict", "completed", "reason", " "},
		{"verdict", "completed", "reason", "because", "value", "{"},
		{"verdict", "failed", "reason", "because"},
	} {
		status, again := s.fill(t, form, "settle", append(add, "sure", "yes")...)
		require.Equal(t, http.StatusUnprocessableEntity, status, add)
		require.Contains(t, again, `role="alert"`, add)
	}
	_, err := s.do(t, "7", nil)
	require.ErrorIs(t, err, idem.ErrInterrupted)
}

func TestChangedMeanwhile(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	s.interrupt(t, "7", "no answer")
	_, form := s.get(t, "settle?key=order%2F7")
	_, remove := s.get(t, "remove?key=order%2F7")
	_, err := s.guard.Settle(t.Context(), key("7"), idem.Done("by somebody else"), "was faster")
	require.NoError(t, err)

	status, page := s.fill(t, form, "settle", "verdict", "retry", "reason", "nothing there", "sure", "yes")
	require.Equal(t, http.StatusConflict, status)
	require.Contains(t, page, "Changed concurrently")
	status, _ = s.fill(t, remove, "remove")
	require.Equal(t, http.StatusConflict, status)
	res, err := s.do(t, "7", nil)
	require.NoError(t, err)
	require.Equal(t, "by somebody else", res.Value)
}

func TestRemove(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	_, err := s.do(t, "1", nil)
	require.NoError(t, err)
	_, confirm := s.get(t, "remove?key=order%2F1")
	_, err = s.guard.Store().Get(t.Context(), key("1"))
	require.NoError(t, err, "looking removes nothing")
	status, _ := s.fill(t, confirm, "remove")
	require.Equal(t, http.StatusOK, status)
	_, err = s.guard.Store().Get(t.Context(), key("1"))
	require.ErrorIs(t, err, idem.ErrNotFound)
}

// TestWhoMayChange sends forms that are right in all but who sends them.
func TestWhoMayChange(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		config  ui.Config
		headers []string
	}{
		"read only":    {ui.Config{}, nil},
		"another site": {ui.Config{AllowWrites: true}, []string{"Sec-Fetch-Site", "cross-site"}},
		"another port": {ui.Config{AllowWrites: true}, []string{"Sec-Fetch-Site", "same-site"}},
		"old browser":  {ui.Config{AllowWrites: true}, []string{"Origin", "https://evil.example"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, c.config)
			s.interrupt(t, "7", "no answer")
			form := url.Values{"key": {"order/7"}, "version": {"2"}, "verdict": {"retry"}, "reason": {"x"}, "sure": {"yes"}}
			for _, action := range []string{"settle", "remove"} {
				status, _ := s.send(t, http.MethodPost, action, form, c.headers...)
				require.Equal(t, http.StatusForbidden, status, action)
			}
			_, err := s.do(t, "7", nil)
			require.ErrorIs(t, err, idem.ErrInterrupted)
		})
	}
}
