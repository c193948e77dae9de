package ui_test

import (
	"bufio"
	"context"
	"errors"
	"html"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/result"
)

func TestEventsHideStandardError(t *testing.T) {
	t.Parallel()
	for _, hidden := range []bool{false, true} {
		s := newSite(t, ui.Config{HideValues: hidden})
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+"/idem/events/stream", nil)
		require.NoError(t, err)
		resp, err := s.Client().Do(r)
		require.NoError(t, err)
		s.guard.RecordEvent(idem.Event{Kind: idem.EventFailed, RecordKind: "run", Key: key("1"), Err: errors.New("exit code 3\ns3cret")})
		var event string
		for lines := bufio.NewScanner(resp.Body); event == "" && lines.Scan(); {
			event = lines.Text()
		}
		require.NoError(t, resp.Body.Close())
		require.Contains(t, event, "exit code 3")
		require.Equal(t, !hidden, strings.Contains(event, "s3cret"), event)
	}
}

func TestSearchFindsAPartOfAKey(t *testing.T) {
	t.Parallel()
	s, long := newSite(t, ui.Config{AllowWrites: true}), strings.Repeat("long ", 100)+"name"
	for _, id := range []string{"7", "a/77.jpg", `[x]*?\`, "uuid-2f6a1c0e4b11", idem.IDFor(long)} {
		s.interrupt(t, id, "no answer")
	}
	for _, c := range []struct {
		query url.Values
		want  []string
	}{
		{url.Values{"search": {"77.j"}}, []string{"order/a/77.jpg"}},
		{url.Values{"search": {" der/7 "}}, []string{"order/7"}},
		{url.Values{"search": {`[x]*?\`}}, []string{`order/[x]*?\`}},
		{url.Values{"search": {"a*jpg"}}, nil},
		{url.Values{"search": {"2f6a1c0e4b11"}}, []string{"order/uuid-2f6a1c0e4b11"}},
		{url.Values{"search": {naming.HashID("7")}}, []string{"order/7"}},
		{url.Values{"search": {long}}, []string{"order/" + idem.IDFor(long)}},
		{url.Values{"search": {"r/"}, "match": {"*.jpg"}}, []string{"order/a/77.jpg"}},
		{url.Values{"search": {"uuid"}, "match": {"*.jpg"}}, nil},
	} {
		require.Equal(t, c.want, listed(t, s.page(t, "records?"+c.query.Encode())), c.query)
		require.Equal(t, c.want, listed(t, s.previewResolution(t, c.query.Encode(), "retry")), c.query)
	}
	status, _ := s.get(t, "bulk?do=remove&all=yes&search=+")
	require.Equal(t, http.StatusBadRequest, status, "a blank search is no filter")
}

func TestOutputThatWasNotRecorded(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	s.item(t, "killed", "interrupted", "", nil)
	s.item(t, "resolved", "completed", "", &result.Command{})
	s.item(t, "running", "processing", "", nil)
	s.item(t, "silent", "completed", "", &result.Command{Duration: time.Second})
	for id, want := range map[string]string{
		"killed": "It was not recorded.", "resolved": "It was not recorded.", "running": "when the command ends", "silent": "None.",
	} {
		require.Contains(t, s.page(t, "record?key=order/"+id), want, id)
	}
}

func TestConfirmationShowsCheckedInput(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	request := idem.Parts{{Name: "method"}, {Name: "path"}, {Name: "query"}}
	_, err := idem.Do(t.Context(), s.guard, key("http"), request, func(context.Context, *idem.Attempt) ([]byte, error) {
		return nil, idem.Unknown(errors.New("no answer"))
	}, idem.WithKind("http"))
	require.Error(t, err)
	s.interrupt(t, "func", "no answer")
	confirm := func(id string, typed ...string) (int, string) {
		return s.fill(t, s.page(t, "settle?key=order/"+id), "settle", append([]string{"verdict", "completed", "reason", "seen"}, typed...)...)
	}
	before := s.stored(t)

	_, page := confirm("http", "status", "201", "value", `{"id":"<7>"}`)
	require.Equal(t, []string{"201", "application/json", `{"id":"<7>"}`}, matches(`<pre[^>]*>\n([^<]*)</pre>`, page))
	_, page = confirm("func", "value", "42")
	require.Equal(t, []string{"42"}, matches(`<pre[^>]*>\n([^<]*)</pre>`, page))

	for name, typed := range map[string][]string{
		"status 0":      {"http", "status", "0"},
		"broken JSON":   {"http", "status", "201", "value", "{"},
		"no media type": {"http", "status", "201", "value", "a", "type", "plain text"},
		"long reason":   {"func", "reason", strings.Repeat("é", 500)},
		"long message":  {"func", "verdict", "failed", "message", strings.Repeat("é", 3000)},
		"large result":  {"func", "value", `"` + strings.Repeat("x", idem.MaxValueBytes) + `"`},
	} {
		status, _ := confirm(typed[0], typed[1:]...)
		require.Equal(t, http.StatusUnprocessableEntity, status, name)
	}
	require.Equal(t, before, s.stored(t))
}

func TestExpiryShowsItsDate(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	s.item(t, "1", "interrupted", "killed", nil)
	rec, err := s.guard.Store().Get(t.Context(), key("1"))
	require.NoError(t, err)
	for _, path := range []string{"", "record?key=order/1"} {
		require.Contains(t, quoted.ReplaceAllString(s.page(t, path), ""), rec.ExpiresAt.UTC().Format(time.DateTime), path)
	}
}

func TestMountedPagePrintsOnlyWholeCommands(t *testing.T) {
	t.Parallel()
	file, memory := newShop(t, ui.Config{}), newSite(t, ui.Config{})
	info, err := file.store.Info(t.Context())
	require.NoError(t, err)
	file.interrupt(t, "it's", "no answer")
	memory.interrupt(t, "it's", "no answer")
	page := html.UnescapeString(file.page(t, "record?key=order/it's"))
	require.Contains(t, page, "idemctl --db "+human.ShellQuote(info.Path)+` resolve 'order/it'\''s' --retry --reason `)
	for _, path := range []string{"record?key=order/it's", "events"} {
		require.Contains(t, memory.page(t, path), "AllowWrites")
		require.NotContains(t, memory.page(t, path), "idemctl")
	}
}
