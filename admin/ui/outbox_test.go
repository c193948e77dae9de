package ui_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/outbox"
)

// shop is a site over a file with an outbox.
type shop struct {
	*site
	store  *idem.BoltStore
	outbox *outbox.Outbox
}

func newShop(t *testing.T, c ui.Config) *shop {
	t.Helper()
	g, err := idem.Open(t.TempDir() + "/idem.db")
	require.NoError(t, err)
	store, err := g.BoltStore()
	require.NoError(t, err)
	o, err := outbox.New(store, outbox.WithBucket("mails"))
	require.NoError(t, err)
	page := ui.New(g, c)
	s := httptest.NewServer(http.StripPrefix("/idem", page))
	t.Cleanup(func() { require.NoError(t, page.Close()); s.Close(); require.NoError(t, g.Close()) })
	return &shop{&site{s, g}, store, o}
}

func (s *shop) add(t *testing.T, ids ...string) {
	t.Helper()
	require.NoError(t, s.store.Update(t.Context(), func(tx *idem.Tx) error {
		for _, id := range ids {
			e := outbox.Event{ID: id, AggregateType: "order", AggregateID: id, Type: "Placed", Payload: []byte(`{"card":"s3cret"}`), Headers: map[string]string{"tenant": "acme"}}
			if err := s.outbox.Append(tx, e); err != nil {
				return err
			}
		}
		return nil
	}))
}

// relay hands everything that waits to publish, once, and returns what got through.
func (s *shop) relay(t *testing.T, failure error) (published []string) {
	t.Helper()
	relay, err := outbox.NewRelay(s.outbox, func(_ context.Context, e outbox.Event) error {
		if failure == nil {
			published = append(published, e.ID)
		}
		return failure
	}, outbox.WithMaxAttempts(1), outbox.WithWorkers(1))
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(ctx) }()
	require.Eventually(t, func() bool {
		stats, err := s.outbox.Stats(t.Context())
		return err == nil && stats.Depth == 0
	}, time.Minute, time.Millisecond)
	stop()
	require.NoError(t, <-ended)
	return published
}

func TestOverviewNamesParkedEvents(t *testing.T) {
	t.Parallel()
	s := newShop(t, ui.Config{})
	_, page := s.get(t, "")
	require.NotContains(t, page, "Outbox")
	require.Contains(t, page, "<dt>Created</dt>")
	s.add(t, "e-1")
	s.relay(t, errors.New("no route"))
	s.add(t, "e-2")
	_, page = s.get(t, "")
	require.Contains(t, page, "1 event is parked in mails")
	require.Contains(t, page, `href="outbox?bucket=mails&amp;parked=true"`)
	require.Contains(t, page, `href="outbox?bucket=mails&amp;parked=false"`)

	_, page = s.get(t, "outbox?bucket=mails")
	require.Contains(t, page, "no route")
	require.NotContains(t, page, "e-2")
	require.NotContains(t, page, "s3cret")
	_, page = s.get(t, "outbox?bucket=mails&parked=false")
	require.Contains(t, page, `href="event?bucket=mails&amp;number=2"`)
	_, page = s.get(t, "event?bucket=mails&number=2")
	require.Contains(t, page, "The relay will publish it.")
	require.NotContains(t, page, "s3cret")
	_, page = s.get(t, "event?bucket=mails&number=2&value=show")
	require.Contains(t, page, "s3cret")
	require.Contains(t, page, "tenant: acme")
}

func TestRetryAndDropEvents(t *testing.T) {
	t.Parallel()
	s := newShop(t, ui.Config{AllowWrites: true})
	s.add(t, "e-1", "e-2", "e-3", "e-4")
	s.relay(t, errors.New("no route"))
	_, confirm := s.get(t, "retry?bucket=mails&id=e-1")
	require.Contains(t, confirm, "Are you sure?")
	_, sure := s.get(t, "drop?bucket=mails&id=e-2")
	require.Contains(t, sure, "deleted permanently")
	stats, err := s.outbox.Stats(t.Context())
	require.NoError(t, err)
	require.Equal(t, uint64(4), stats.Parked, "looking changes nothing")

	status, page := s.fill(t, confirm, "retry")
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, page, `role="status"`)
	s.fill(t, sure, "drop")
	require.Equal(t, []string{"e-1"}, s.relay(t, nil))
	status, _ = s.fill(t, confirm, "retry")
	require.Equal(t, http.StatusNotFound, status, "it is published")

	_, all := s.get(t, "retry-all?bucket=mails")
	s.fill(t, all, "retry-all")
	require.Equal(t, []string{"e-3", "e-4"}, s.relay(t, nil))
}

func TestRetryAllKeepsCommitOrder(t *testing.T) {
	t.Parallel()
	s := newShop(t, ui.Config{AllowWrites: true})
	var ids []string
	for i := 1010; i > 0; i-- { // more than one page, against the order of the ids
		ids = append(ids, fmt.Sprintf("e-%04d", i))
	}
	s.add(t, ids...)
	s.relay(t, errors.New("no route"))
	_, form := s.get(t, "retry-all?bucket=mails")
	s.fill(t, form, "retry-all")
	waiting, err := s.outbox.List(t.Context(), 0, len(ids))
	require.NoError(t, err)
	require.Greater(t, len(waiting), 1) // on a slow disk, the request's time limit leaves the last ones parked
	for i, e := range waiting {
		require.Equal(t, ids[i], e.Event.ID)
	}
}

// TestEventChangedMeanwhile: what was put back and has failed again is not the event that the person has looked at.
func TestEventChangedMeanwhile(t *testing.T) {
	t.Parallel()
	s := newShop(t, ui.Config{AllowWrites: true})
	s.add(t, "e-1")
	s.relay(t, errors.New("no route"))
	_, drop := s.get(t, "drop?bucket=mails&id=e-1")
	require.NoError(t, s.outbox.Retry(t.Context(), "e-1"))
	s.relay(t, errors.New("no route"))
	status, page := s.fill(t, drop, "drop")
	require.Equal(t, http.StatusConflict, status)
	require.Contains(t, page, "Changed concurrently")
	require.NoError(t, s.outbox.Retry(t.Context(), "e-1"), "it is still there")
}

func TestWhoMayChangeEvents(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		config  ui.Config
		headers []string
	}{
		"read only":    {ui.Config{HideValues: true}, nil},
		"another site": {ui.Config{AllowWrites: true, HideValues: true}, []string{"Sec-Fetch-Site", "cross-site"}},
		"old browser":  {ui.Config{AllowWrites: true, HideValues: true}, []string{"Origin", "https://evil.example"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, c.config)
			s.add(t, "e-1")
			s.relay(t, errors.New("no route"))
			form := url.Values{"bucket": {"mails"}, "id": {"e-1"}, "number": {"1"}}
			for _, action := range []string{"retry", "drop", "retry-all"} {
				status, _ := s.send(t, http.MethodPost, action, form, c.headers...)
				require.Equal(t, http.StatusForbidden, status, action)
			}
			_, page := s.get(t, "event?bucket=mails&id=e-1&value=show")
			require.NotContains(t, page, "s3cret")
			require.NoError(t, s.outbox.Drop(t.Context(), "e-1"), "it is still there")
		})
	}
}

// TestHostileEvents shows names, errors and payloads that would be markup. requirePolicy looks at each page.
func TestHostileEvents(t *testing.T) {
	t.Parallel()
	s := newShop(t, ui.Config{AllowWrites: true})
	id := "<script>alert(1)</script>\u202egnp.exe\"' onload=x &"
	require.NoError(t, s.store.Update(t.Context(), func(tx *idem.Tx) error {
		return errors.Join(s.outbox.Append(tx, outbox.Event{
			ID: id, AggregateType: id, AggregateID: id, Type: id, Payload: []byte("<img src=x onerror=alert(2)>\x1b[31m"), Headers: map[string]string{id: id}, TraceID: id,
		}), tx.Bucket("mails").Append([]byte("<script>alert(3)")))
	}))
	at := url.Values{"bucket": {"mails"}, "id": {id}}.Encode()
	look := func(paths ...string) {
		for _, path := range paths {
			status, page := s.get(t, path)
			require.Equal(t, http.StatusOK, status, path)
			require.NotContains(t, page, "<script>alert", path)
			require.NotContains(t, page, "<img src=x", path)
			require.NotContains(t, page, "\x1b", path)
		}
	}
	look("outbox?bucket=mails", "event?bucket=mails&number=1&value=show", "event?bucket=mails&number=2&value=show")
	s.relay(t, errors.New("<script>alert(4)</script>\x1b[31m"))
	look("", "outbox?bucket=mails", "event?"+at+"&value=show", "retry?"+at, "drop?"+at, "event?bucket=mails&id=undecodable-2&value=show")
	_, confirm := s.get(t, "retry?"+at)
	s.fill(t, confirm, "retry")
	require.Equal(t, []string{id}, s.relay(t, nil))
	_, confirm = s.get(t, "retry?bucket=mails&id=undecodable-2")
	status, page := s.fill(t, confirm, "retry")
	require.Equal(t, http.StatusConflict, status)
	require.Contains(t, page, "can only be dropped")
}

// TestEventPages follows the links to the next page and meets every event once.
func TestEventPages(t *testing.T) {
	t.Parallel()
	s := newShop(t, ui.Config{})
	const events = 120
	for i := range events {
		s.add(t, fmt.Sprintf("e-%03d", i))
	}
	s.relay(t, errors.New("no route"))
	seen := 0
	for path := "outbox?bucket=mails"; path != ""; {
		_, page := s.get(t, path)
		seen += len(listed(t, page))
		path = nextPage(page)
	}
	require.Equal(t, events, seen)
}
