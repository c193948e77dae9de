package ui_test

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
)

func TestLabelIsShownUnlessValuesAreHidden(t *testing.T) {
	t.Parallel()
	for _, hidden := range []bool{false, true} {
		s := newSite(t, ui.Config{AllowWrites: true, HideValues: hidden})
		for id, failure := range map[string]error{"1": idem.Unknown(errors.New("timeout")), "stopped": errors.New("429")} {
			_, err := idem.Do(t.Context(), s.guard, key(id), nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
				_, err := idem.Step(ctx, a, "first", func(context.Context) (int, error) { return 1, nil })
				return 0, errors.Join(err, failure)
			}, idem.WithLabel("<b>holiday "+id))
			require.Error(t, err)
		}
		check := func(name, page string) {
			require.Equal(t, !hidden, strings.Contains(page, "holiday"), name)
			require.Equal(t, !hidden, strings.Contains(page, "&lt;b&gt;holiday 1"), name)
		}
		for _, path := range []string{
			"", "records", "batch?scope=order", "record?key=order/1", "settle?key=order/1", "remove?key=order/1",
			"bulk?do=remove&all=yes&state=interrupted",
		} {
			check(path, s.page(t, path))
		}
		require.Equal(t, hidden, len(listed(t, s.page(t, "records?search=holiday"))) == 0)
		post := func(form url.Values) string {
			status, page := s.send(t, http.MethodPost, "settle", form)
			require.Less(t, status, http.StatusBadRequest, page)
			return page
		}
		form := fields(s.page(t, "settle?key=order/1"))
		form.Set("verdict", "failed")
		form.Set("message", "lost")
		form.Set("reason", "checked")
		confirmation := post(form)
		check("confirmation", confirmation)
		post(fields(confirmation))
		status, rec, err := s.guard.Status(t.Context(), key("1"))
		require.NoError(t, err)
		require.Equal(t, idem.StatusFailed, status)
		require.Equal(t, "<b>holiday 1", rec.Label, "hiding a label must not erase it")
	}
}
