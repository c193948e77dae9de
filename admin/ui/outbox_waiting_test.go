package ui_test

import (
	"errors"
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin/ui"
)

func TestDropWaitingEvent(t *testing.T) {
	t.Parallel()
	s := newShop(t, ui.Config{AllowWrites: true})
	s.add(t, "twin")
	s.relay(t, errors.New("no route"))
	s.add(t, "twin", "other")
	_, page := s.get(t, "event?bucket=mails&number=2")
	require.Contains(t, page, `href="drop?bucket=mails&amp;number=2"`)
	require.NotContains(t, page, `href="retry`)
	status, _ := s.get(t, "retry?bucket=mails&number=2")
	require.Equal(t, http.StatusConflict, status)

	_, confirm := s.get(t, "drop?bucket=mails&number=2")
	require.Contains(t, confirm, "published without it")
	_, page = s.fill(t, confirm, "drop")
	require.Contains(t, page, "The event was dropped")
	require.Equal(t, []string{"other"}, s.relay(t, nil))
	require.NoError(t, s.outbox.Drop(t.Context(), "twin"), "the parked one is still there")
}

func TestReadOnlyUIDropsNoWaitingEvent(t *testing.T) {
	t.Parallel()
	s := newShop(t, ui.Config{})
	s.add(t, "e-1")
	status, _ := s.send(t, http.MethodPost, "drop", url.Values{"bucket": {"mails"}, "number": {"1"}})
	require.Equal(t, http.StatusForbidden, status)
	require.Equal(t, []string{"e-1"}, s.relay(t, nil))
}
