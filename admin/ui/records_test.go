package ui_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/fsm"
)

func TestOverviewNamesWhatNeedsAPerson(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	status, page := s.get(t, "")
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, page, "No key is interrupted")

	s = newSite(t, ui.Config{})
	_, err := s.do(t, "fine", nil)
	require.NoError(t, err)
	s.interrupt(t, "7", "the provider did not answer")
	_, page = s.get(t, "")
	require.Contains(t, page, "1 key is interrupted")
	require.Contains(t, page, "the provider did not answer")
	require.Regexp(t, `(?s)>Last error</th>.*>Expires</th>`, page)
	require.Equal(t, []string{"order/7"}, listed(t, page))
}

func TestRecordSaysWhatItsKindHolds(t *testing.T) {
	t.Parallel()
	for _, hidden := range []bool{false, true} {
		s := newSite(t, ui.Config{HideValues: hidden})
		orders, err := fsm.New(s.guard.Store(), "order", fsm.Definition{Initial: "NEW", Transitions: map[string][]string{"NEW": {"PAID"}, "PAID": nil}})
		require.NoError(t, err)
		_, err = orders.Start(t.Context(), "7")
		require.NoError(t, err)
		_, err = orders.Fire(t.Context(), "7", "PAID", []byte("s3cret"))
		require.NoError(t, err)
		_, page := s.get(t, "record?key=order/7")
		require.NotContains(t, page, "s3cret")
		if hidden {
			require.NotContains(t, page, "PAID")
		} else {
			require.Regexp(t, `<dt>Step 1</dt><dd>NEW → PAID, 2\d{3}-[^<]* UTC, payload 6 B</dd>`, page)
		}
	}
}

func TestFilters(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	for _, id := range []string{"a1", "a2", "b1"} {
		_, err := s.do(t, id, nil)
		require.NoError(t, err)
	}
	s.interrupt(t, "a3", "no answer")
	for query, keys := range map[string][]string{
		"":                                  {"order/a1", "order/a2", "order/a3", "order/b1"},
		"?state=interrupted":                {"order/a3"},
		"?prefix=order%2Fa&state=completed": {"order/a1", "order/a2"},
		"?kind=http":                        nil,
		"?older_than=1h":                    nil,
		"?after=order%2Fa2":                 {"order/a3", "order/b1"},
	} {
		status, page := s.get(t, "records"+query)
		require.Equal(t, http.StatusOK, status, query)
		require.Equal(t, keys, listed(t, page), query)
	}
	for _, query := range []string{"older_than=soon", "older=1h&scope=order"} {
		status, page := s.get(t, "records?"+query)
		require.Equal(t, http.StatusBadRequest, status, query)
		require.Contains(t, page, "older_than", query)
	}
}

var next = regexp.MustCompile(`<a rel="next" href="([^"]*)"`)

// nextPage returns the address of the page that follows, or "".
func nextPage(page string) string {
	if link := next.FindStringSubmatch(page); link != nil {
		return html.UnescapeString(link[1])
	}
	return ""
}

// TestPaging follows the links to the next page and meets every record once.
func TestPaging(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	const records = 100 // two full pages: the last one must not promise another
	for i := range records {
		_, err := s.do(t, fmt.Sprintf("%03d", i), nil)
		require.NoError(t, err)
	}
	var keys []string
	pages := 0
	for path := "records?state=completed"; path != ""; pages++ {
		_, page := s.get(t, path)
		keys, path = append(keys, listed(t, page)...), nextPage(page)
		if path != "" {
			require.Contains(t, path, "state=completed")
		}
	}
	require.Equal(t, 2, pages)
	require.Len(t, keys, records)
	require.Equal(t, "order/000", keys[0])
	require.Equal(t, "order/099", keys[records-1])
}

// TestHostileText shows keys and errors that would be markup, or turn the text around. requirePolicy looks at each page.
func TestHostileText(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	id := "<script>alert(1)</script>\u202egnp.exe\"' onload=x & co"
	s.interrupt(t, id, "<img src=x onerror=alert(2)>\x1b[31m")
	at := "?" + url.Values{"key": {key(id).String()}}.Encode()
	for _, path := range []string{"", "records", "record" + at, "settle" + at, "remove" + at, "record?key=" + url.QueryEscape("order/<b>\u202e")} {
		_, page := s.get(t, path)
		require.NotContains(t, page, "<script>alert", path)
		require.NotContains(t, page, "<img src=x", path)
		require.NotContains(t, page, "<b>", path)
		require.NotContains(t, page, "\x1b", path)
	}
	_, page := s.get(t, "records")
	require.Equal(t, []string{key(id).String()}, listed(t, page), "the link leads to the key as it is")
	require.Contains(t, page, `\u202egnp.exe`)
}

func TestValueOnlyWhenAsked(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	_, err := s.do(t, "1", nil)
	require.NoError(t, err)
	_, page := s.get(t, "record?key=order%2F1")
	require.NotContains(t, page, "made")
	_, page = s.get(t, "record?key=order%2F1&value=show")
	require.Contains(t, page, "&#34;made&#34;")

	private := newSite(t, ui.Config{HideValues: true})
	_, err = private.do(t, "1", nil)
	require.NoError(t, err)
	_, page = private.get(t, "record?key=order%2F1&value=show")
	require.NotContains(t, page, "made")
}

func TestNoSuchRecord(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	for path, want := range map[string]int{
		"record?key=order%2Fnone": http.StatusNotFound,
		"record?key=nonsense":     http.StatusBadRequest,
		"record":                  http.StatusBadRequest,
		"nothing":                 http.StatusNotFound,
	} {
		status, page := s.get(t, path)
		require.Equal(t, want, status, path)
		require.Contains(t, page, "<h1>", path)
	}
	_, err := s.guard.Store().Get(t.Context(), key("none"))
	require.ErrorIs(t, err, idem.ErrNotFound)
}

// TestWhatTheNextCallDealsWith is no business of a person: it is not among the interrupted keys, and its page says what happens.
func TestWhatTheNextCallDealsWith(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	store := s.guard.Store()
	leave := func(id, kind string, recovery idem.RecoveryKind) {
		now := idem.StoreNow(store)
		_, err := store.Create(t.Context(), idem.Record{
			Key: key(id), Kind: kind, State: idem.Interrupted, OnInterrupted: recovery,
			CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(50 * time.Hour),
		})
		require.NoError(t, err)
	}
	leave("1", "func", idem.RecoveryRerun)
	leave("2", "http", idem.RecoveryReconcile)
	leave("3", "lock", idem.RecoveryReconcile)
	_, page := s.get(t, "")
	require.Contains(t, page, "No key is interrupted")
	require.Regexp(t, `<strong>3</strong> <span class="state retryable">`, page)
	_, page = s.get(t, "records?state=retryable")
	require.Equal(t, []string{"order/1", "order/2", "order/3"}, listed(t, page))
	for id, want := range map[string]string{"1": "The next call runs the work again.", "2": "The next call reconciles the outcome.", "3": "The next call takes it."} {
		_, page = s.get(t, "record?key=order%2F"+id)
		require.Contains(t, page, want)
		require.NotContains(t, page, "The outcome is unknown")
		require.Equal(t, id != "3", strings.Contains(page, ">Resolve</a>"), "there is nothing to settle about a lock")
	}

	leave("4", "func", idem.RecoveryFailClosed)
	for _, path := range []string{"", "record?key=order%2F4"} {
		_, page = s.get(t, path)
		require.Contains(t, page, "The outcome is unknown")
		require.Contains(t, page, "in 2 days", "until when it must be settled")
	}
}
