package ui_test

import (
	"context"
	"errors"
	"html"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
)

// stopAfter leaves order/7 interrupted after the named steps, with a retention of an hour.
func (s *site) stopAfter(t *testing.T, steps ...string) idem.Record {
	_, err := idem.Do(t.Context(), s.guard, key("7"), nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
		for _, name := range steps {
			_, err := idem.Step(ctx, a, name, func(context.Context) (int, error) { return 0, nil })
			require.NoError(t, err)
		}
		return 0, idem.Unknown(errors.New("no answer"))
	}, idem.WithRetention(time.Hour))
	var interrupted *idem.InterruptedError
	require.ErrorAs(t, err, &interrupted)
	return interrupted.Record
}

func TestPagesDescribeSteps(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		steps                            []string
		stopped, ended, resumed, removed string
	}{
		{
			[]string{"<b>seat"}, `stopped after step "<b>seat"`,
			"remaining steps never run", "runs the remaining steps", "repeats the finished steps",
		},
		{
			[]string{"seat", "saga: undo"}, `stopped while undoing, after the turning point "saga: undo"`,
			"compensations never run", "runs the remaining compensations", "starts the saga again",
		},
	} {
		s := newSite(t, ui.Config{AllowWrites: true})
		before := s.stopAfter(t, c.steps...)
		says := func(status int, page string) func(...string) string {
			return func(texts ...string) string {
				t.Helper()
				require.Equal(t, http.StatusOK, status, page)
				require.NotContains(t, page, "<b>seat")
				for _, text := range append(texts, c.stopped) {
					require.Contains(t, html.UnescapeString(page), text)
				}
				return page
			}
		}
		bulk := func(do, verdict string) (int, string) {
			return s.send(t, http.MethodPost, "bulk", url.Values{
				"do": {do}, "all": {"yes"}, "state": {"interrupted"}, "verdict": {verdict}, "message": {"no"}, "reason": {"r"},
			})
		}
		const deadline = "Nothing continues by itself"
		says(s.get(t, "record?key=order%2F7"))(deadline)
		says(s.get(t, "remove?key=order%2F7"))(c.removed)
		says(bulk("remove", ""))(c.removed)
		says(bulk("resolve", "completed"))(c.ended)
		says(bulk("resolve", "failed"))(c.ended)
		says(bulk("resolve", "retry"))(c.resumed, deadline)
		form := says(s.get(t, "settle?key=order%2F7"))(c.ended, c.resumed, "--step", "work outside idem.Step")
		says(s.fill(t, form, "settle", "verdict", "completed", "reason", "r"))(c.ended)
		says(s.fill(t, form, "settle", "verdict", "failed", "message", "no", "reason", "r"))(c.ended)
		confirm := says(s.fill(t, form, "settle", "verdict", "retry", "reason", "r"))(c.resumed, deadline)

		says(s.fill(t, confirm, "settle"))(deadline)
		after, err := s.guard.Store().Get(t.Context(), key("7"))
		require.NoError(t, err)
		require.True(t, after.Resume)
		require.Equal(t, before.ExpiresAt, after.ExpiresAt)

		const addedTime = "also applies to the result"
		require.NotContains(t, confirm, addedTime)
		_, err = s.guard.Settle(t.Context(), key("7"), idem.DoneNotKept(), "a mistake")
		require.NoError(t, err)
		says(s.fill(t, s.page(t, "settle?key=order%2F7"), "settle", "verdict", "retry", "reason", "r"))(addedTime)
		says(s.send(t, http.MethodPost, "bulk", url.Values{
			"do": {"resolve"}, "all": {"yes"}, "state": {"completed"}, "verdict": {"retry"}, "reason": {"r"},
		}))(addedTime)
	}
}

func TestOverviewNamesStoppedOperations(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		steps              []string
		overview, timeline string
	}{
		{[]string{"<b>seat"}, "11 operations stopped between steps.*remaining steps", "Step &lt;b&gt;seat finished"},
		{[]string{"seat", "saga: undo"}, "11 sagas stopped while undoing.*remaining compensations", "Undoing began"},
		{[]string{"seat", "pay", "saga: undo", "saga: undo pay"}, "11 sagas stopped while undoing", "Step pay undone"},
	} {
		s := newSite(t, ui.Config{HideValues: true})
		for i := range 11 {
			rec := idem.Record{
				Key: key(strconv.Itoa(i)), State: idem.Interrupted, Resume: true,
				ExpiresAt: time.Now().Add(time.Duration(20-i) * time.Hour),
			}
			for _, name := range c.steps {
				rec.Steps = append(rec.Steps, idem.StepResult{Name: name})
			}
			_, err := s.guard.Store().Create(t.Context(), rec)
			require.NoError(t, err)
		}
		overview := s.page(t, "")
		require.Regexp(t, "(?s)"+c.overview+".*>order/10<.*>order/1<.*These 10 expire first", overview)
		require.Equal(t, 1, strings.Count(overview, "nothing continues by itself"))
		record := s.page(t, "record?key=order%2F1")
		require.Contains(t, record, c.timeline)
		require.NotContains(t, record, "Step saga:")
	}
}
