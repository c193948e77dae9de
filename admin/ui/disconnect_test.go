package ui_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin/ui"
)

// postWith serves a form under a context, and returns the status.
func (s *site) postWith(ctx context.Context, path string, form io.Reader) int {
	r, w := httptest.NewRequestWithContext(ctx, http.MethodPost, "/idem/"+path, form), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	s.Config.Handler.ServeHTTP(w, r)
	return w.Code
}

func TestChangeSurvivesADisconnectButNotADeadline(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, page, action, typed string
		left                      int // of two records and two parked events
	}{
		{"resolve", "settle?key=order/1", "settle", "&verdict=retry&reason=checked&sure=yes", 3},
		{"remove", "remove?key=order/1", "remove", "", 3},
		{"resolve all", "bulk?do=resolve&all=yes&scope=order&verdict=retry&reason=checked", "bulk-apply", "", 2},
		{"remove all", "bulk?do=remove&all=yes&scope=order&state=interrupted", "bulk-apply", "", 2},
		{"retry", "retry?bucket=mails&id=e-1", "retry", "", 3},
		{"drop", "drop?bucket=mails&id=e-1", "drop", "", 3},
		{"retry all", "retry-all?bucket=mails", "retry-all", "", 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, ui.Config{AllowWrites: true})
			s.interrupt(t, "1", "killed")
			s.interrupt(t, "2", "killed")
			s.add(t, "e-1", "e-2")
			s.relay(t, errors.New("no route"))
			form := fields(s.page(t, c.page)).Encode() + c.typed
			leftAfter := func(ctx context.Context) int {
				s.postWith(ctx, c.action, strings.NewReader(form))
				stats, err := s.outbox.Stats(t.Context())
				require.NoError(t, err)
				return len(s.stored(t)) + int(stats.Parked)
			}
			dropped, drop := context.WithCancel(t.Context())
			drop()
			late, cancel := context.WithDeadline(t.Context(), time.Unix(0, 0))
			defer cancel()

			require.Equal(t, 4, leftAfter(late))
			require.Equal(t, c.left, leftAfter(dropped))
			require.Equal(t, c.left, leftAfter(t.Context()), "a second submission changes nothing")
		})
	}
}

func TestRetryAllRejectsATruncatedForm(t *testing.T) {
	t.Parallel()
	s := newShop(t, ui.Config{AllowWrites: true})
	require.Equal(t, http.StatusBadRequest, s.postWith(t.Context(), "retry-all", iotest.ErrReader(io.ErrUnexpectedEOF)))
}
