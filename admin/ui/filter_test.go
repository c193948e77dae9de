package ui_test

import (
	"net/http"
	"net/url"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
)

func TestFailedNamesRetryableFailures(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	s.item(t, "a1", "failed", "declined", nil)
	s.item(t, "a2", "retryable", "exit 1", nil)
	s.item(t, "b1", "retryable", "exit 1", nil)
	page := s.page(t, "records?state=failed&match=*/a?")
	require.Equal(t, []string{"order/a1"}, listed(t, page))
	link := matches(`href="([^"]*)">List all failures`, page)
	require.Equal(t, []string{"order/a1", "order/a2"}, listed(t, s.page(t, link[0])))
	require.NotContains(t, s.page(t, "records?state=failed,retryable"), "List all failures")
}

func TestCountsListExactlyTheirRecords(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	s.item(t, "1", "failed", "exit 1", nil)
	s.item(t, "2", "retryable", "exit 1", nil)
	s.item(t, "3", "retryable", "exit 12", nil)
	s.item(t, "4", "completed", "", nil)
	now := idem.StoreNow(s.guard.Store())
	for _, rec := range []idem.Record{
		{Key: key("token"), Kind: "token", State: idem.Completed},
		{Key: key("lock"), Kind: "lock", State: idem.Interrupted, OnInterrupted: idem.RecoveryReconcile},
		{Key: key("rerun"), Kind: "func", State: idem.Interrupted, OnInterrupted: idem.RecoveryRerun},
	} {
		rec.CreatedAt, rec.ExpiresAt = now, now.Add(time.Hour)
		_, err := s.guard.Store().Create(t.Context(), rec)
		require.NoError(t, err)
	}
	for path, want := range map[string][]string{"": {"2", "3", "2"}, "batch?scope=order": {"1", "3", "1", "0"}} {
		page := s.page(t, path)
		require.Equal(t, want, matches(`<strong>(\d+)</strong>`, page), path)
		for i, link := range matches(`href="(records\?[^"]*)"><strong>`, page) {
			require.Equal(t, want[i], strconv.Itoa(len(listed(t, s.page(t, link)))), link)
		}
	}
	group := matches(`href="([^"]*)"><bdi>exit 1</bdi>`, s.page(t, "batch?scope=order"))
	require.Equal(t, []string{"order/1", "order/2"}, listed(t, s.page(t, group[0])))
}

func TestBulkKeepsEveryCondition(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	s.item(t, "1", "interrupted", "killed", nil)
	for _, query := range []string{
		"search=2", "scope=orde", "prefix=order/2", "match=*2", "id=2", "kind=func,http", "state=retryable", "older_than=1h",
		"since=2999-01-01", "expires_within=1m", "error=timeout", "contains=absent", "shown=failed", "cause=kill",
	} {
		form, err := url.ParseQuery(query)
		require.NoError(t, err)
		if !form.Has("match") {
			form.Set("match", "order/*")
		}
		if !form.Has("state") { // or a removal would skip the record anyway
			form.Set("state", "interrupted")
		}
		require.Contains(t, s.page(t, "bulk?do=remove&all=yes&"+form.Encode()), "Nothing to remove", query)
		require.Contains(t, s.previewResolution(t, form.Encode(), "retry"), "Nothing to resolve", query)
	}
	link := matches(`href="(bulk[^"]*do=remove[^"]*)"`, s.page(t, "records?scope=order&kind=run,func&since=1h&error=kill&state=interrupted"))
	require.Equal(t, []string{"bulk?do=remove&error=kill&kind=run%2Cfunc&scope=order&since=1h&state=interrupted&all=yes"}, link)
	require.Equal(t, []string{"order/1"}, listed(t, s.page(t, link[0])))

	for _, query := range []string{"scope=", "older_than=0", "items=yes", "since=0&scope=order", "state=,&scope=order", "state=don&scope=order", "match=[", "older=1h&scope=order"} {
		status, _ := s.get(t, "bulk?do=remove&all=yes&"+query)
		require.Equal(t, http.StatusBadRequest, status, query)
	}
}

func TestFilterIsText(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	for _, name := range []string{"search", "scope", "prefix", "match", "id", "kind", "state", "older_than", "since", "expires_within", "error", "contains", "items", "shown", "cause"} {
		for _, path := range []string{"records?", "bulk?do=remove&all=yes&"} {
			_, page := s.get(t, path+url.Values{name: {`"><b>`}}.Encode())
			require.Contains(t, page, "<h1>", name)
			require.NotContains(t, page, "<b>", name)
		}
	}
}

func TestHideValuesHidesStandardError(t *testing.T) {
	t.Parallel()
	for _, hidden := range []bool{false, true} {
		s := newSite(t, ui.Config{AllowWrites: true, HideValues: hidden})
		const failure = "the command exited with code 3\ns3cret"
		s.item(t, "1", "retryable", failure, nil)
		s.item(t, "2", "interrupted", failure, nil)
		both := []string{"order/1", "order/2"}
		require.Equal(t, both, listed(t, s.page(t, "records?error=code+3")))
		picks := url.Values{"do": {"remove"}, "pick": matches(`name="pick" value="([^"]*)"`, s.page(t, "records"))}
		for _, path := range []string{
			"", "records", "batch?scope=order", "record?key=order/1", "settle?key=order/2", "bulk?do=remove&all=yes&scope=order", "bulk?" + picks.Encode(),
		} {
			page := s.page(t, path)
			require.Contains(t, page, "code 3", path)
			if hidden {
				require.NotContains(t, page, "s3cret", path)
			}
		}
		status, page := s.get(t, "records?contains=order")
		if !hidden {
			require.Equal(t, both, listed(t, page))
			require.Equal(t, both, listed(t, s.page(t, "records?error=s3cret")))
			require.Contains(t, s.page(t, "record?key=order/1"), "s3cret")
			require.Contains(t, page, "code 3: s3cret")
			continue
		}
		require.Equal(t, http.StatusForbidden, status)
		require.Contains(t, page, "cannot search them")
		require.NotContains(t, s.page(t, "records"), `name="contains"`)
		status, _ = s.get(t, "bulk?do=remove&all=yes&contains=order")
		require.Equal(t, http.StatusForbidden, status)
		for _, path := range []string{
			"records?error=s3cret", "records?state=failed&error=s3cret", "records?cause=" + url.QueryEscape(failure), "bulk?do=remove&all=yes&error=s3cret",
		} {
			page := s.page(t, path)
			require.Empty(t, listed(t, page), path)
		}
	}
}
