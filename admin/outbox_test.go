package admin_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/outbox"
)

// appendEvents writes events to an outbox of a service.
func appendEvents(t *testing.T, g *idem.Guard, bucket string, ids ...string) *outbox.Outbox {
	t.Helper()
	store, err := g.BoltStore()
	require.NoError(t, err)
	o, err := outbox.New(store, outbox.WithBucket(bucket))
	require.NoError(t, err)
	require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error {
		for _, id := range ids {
			e := outbox.Event{ID: id, AggregateType: "order", AggregateID: id, Type: "Placed", Payload: []byte("of " + id), Headers: map[string]string{"tenant": "acme"}}
			if err := o.Append(tx, e); err != nil {
				return err
			}
		}
		return nil
	}))
	return o
}

// parkEvents has a relay give up on events.
func parkEvents(t *testing.T, g *idem.Guard, bucket string, ids ...string) {
	t.Helper()
	o := appendEvents(t, g, bucket, ids...)
	relay, err := outbox.NewRelay(o, func(context.Context, outbox.Event) error { return errors.New("no broker") }, outbox.WithMaxAttempts(1))
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(ctx) }()
	require.Eventually(t, func() bool {
		s, err := o.Stats(t.Context())
		return err == nil && s.Depth == 0
	}, time.Minute, time.Millisecond)
	stop()
	require.NoError(t, <-ended)
}

// newOutboxService returns a service with a file, and a client of its API.
func newOutboxService(t *testing.T, c admin.Config) (*idem.Guard, *admin.Client) {
	t.Helper()
	g, err := idem.Open(t.TempDir() + "/idem.db")
	require.NoError(t, err)
	h := admin.New(g, c)
	s := httptest.NewServer(h)
	t.Cleanup(func() { require.NoError(t, h.Close()); s.Close(); require.NoError(t, g.Close()) })
	client, err := admin.Connect(t.Context(), s.Client(), s.URL)
	require.NoError(t, err)
	return g, client
}

// TestOutboxes has a client and the file itself say and do the same.
func TestOutboxes(t *testing.T) {
	t.Parallel()
	g, client := newOutboxService(t, admin.Config{})
	file, ok := admin.Internal.OutboxesOf(g.Store())
	require.True(t, ok)
	for i, o := range []admin.Outboxes{file, client} {
		bucket := "mails" + strconv.Itoa(i)
		parkEvents(t, g, bucket, "e-1", "e-2", "e-3")
		appendEvents(t, g, bucket, "e-4")
		stats, err := o.OutboxStats(t.Context(), bucket, "")
		require.NoError(t, err)
		require.Equal(t, []uint64{1, 3, 0, 3}, []uint64{stats[0].Waiting, stats[0].Parked, stats[0].Published, stats[0].FailedAttempts})
		require.NotNil(t, stats[0].LagMS)
		require.Equal(t, admin.OutboxStats{Bucket: outbox.DefaultBucket}, stats[1])
		all, err := o.OutboxStats(t.Context())
		require.NoError(t, err)
		require.Len(t, all, i+1)

		p, err := o.OutboxEvents(t.Context(), admin.OutboxQuery{Bucket: bucket, Parked: true, Limit: 2})
		require.NoError(t, err)
		require.Len(t, p.Events, 2)
		require.Equal(t, "no broker", *p.Events[0].Error)
		require.Equal(t, []any{len("of e-1"), (*[]byte)(nil), []string{"tenant"}}, []any{p.Events[0].PayloadBytes, p.Events[0].Payload, p.Events[0].HeaderNames})
		p, err = o.OutboxEvents(t.Context(), admin.OutboxQuery{Bucket: bucket, Parked: true, After: p.Next, Payloads: true})
		require.NoError(t, err)
		require.Len(t, p.Events, 1)
		require.Equal(t, []string{"e-3", "of e-3", "acme", ""}, []string{*p.Events[0].ID, string(*p.Events[0].Payload), (*p.Events[0].Headers)["tenant"], p.Next})

		p, err = o.OutboxEvents(t.Context(), admin.OutboxQuery{Bucket: bucket, ID: "e-2"})
		require.NoError(t, err)
		require.Len(t, p.Events, 1)
		require.Equal(t, "e-2", *p.Events[0].ID)
		p, err = o.OutboxEvents(t.Context(), admin.OutboxQuery{Bucket: bucket, ID: "e"})
		require.NoError(t, err)
		require.Empty(t, p.Events)

		require.NoError(t, o.RetryEvent(t.Context(), bucket, "e-1"))
		require.NoError(t, o.DropEvent(t.Context(), bucket, "e-2"))
		require.ErrorIs(t, o.RetryEvent(t.Context(), bucket, "e-2"), outbox.ErrNotParked)
		require.ErrorIs(t, o.DropEvent(t.Context(), "idem.meta", "e-2"), outbox.ErrInvalidConfig)
		p, err = o.OutboxEvents(t.Context(), admin.OutboxQuery{Bucket: bucket, After: "4"})
		require.NoError(t, err)
		require.Len(t, p.Events, 1)
		require.Equal(t, "e-1", *p.Events[0].ID)
		_, err = o.OutboxEvents(t.Context(), admin.OutboxQuery{After: "four"})
		require.ErrorContains(t, err, "after must be")
	}
}

// TestOutboxPagesAreBounded: no answer holds much more than 4 MiB of payloads, or 1000 events.
func TestOutboxPagesAreBounded(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	g, client := newOutboxService(t, admin.Config{})
	const events = 2100
	ids := make([]string, events)
	for i := range ids {
		ids[i] = fmt.Sprint("e-", i)
	}
	appendEvents(t, g, "outbox", ids...)
	seen, pages := 0, 0
	for q := (admin.OutboxQuery{Limit: events}); ; pages++ {
		p, err := client.OutboxEvents(t.Context(), q)
		require.NoError(t, err)
		require.LessOrEqual(t, len(p.Events), 1000)
		for _, e := range p.Events {
			require.Equal(t, ids[seen], *e.ID)
			seen++
		}
		if q.After = p.Next; q.After == "" {
			break
		}
	}
	require.Equal(t, events, seen)
	require.GreaterOrEqual(t, pages, 2)

	store, err := g.BoltStore()
	require.NoError(t, err)
	large, err := outbox.New(store, outbox.WithBucket("large"))
	require.NoError(t, err)
	for range 30 {
		require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error {
			return large.Append(tx, outbox.Event{AggregateType: "a", AggregateID: "b", Type: "c", Payload: make([]byte, outbox.MaxPayloadBytes)})
		}))
	}
	p, err := client.OutboxEvents(t.Context(), admin.OutboxQuery{Bucket: "large", Payloads: true})
	require.NoError(t, err)
	require.Less(t, len(p.Events), 20)
	require.NotEmpty(t, p.Next)
}

// TestOutboxKeepsNoPayloads: a list without payloads does not keep them in memory either.
func TestOutboxKeepsNoPayloads(t *testing.T) { // alone: it looks at the memory of the process
	needs.Time(t)
	g, _ := newOutboxService(t, admin.Config{})
	store, err := g.BoltStore()
	require.NoError(t, err)
	o, err := outbox.New(store)
	require.NoError(t, err)
	const events = 40
	for range events {
		require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error {
			return o.Append(tx, outbox.Event{AggregateType: "a", AggregateID: "b", Type: "c", Payload: make([]byte, outbox.MaxPayloadBytes)})
		}))
	}
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	outboxes, ok := admin.Internal.OutboxesOf(store)
	require.True(t, ok)
	before, seen := heap(), []admin.OutboxEvent{}
	for q := (admin.OutboxQuery{}); len(seen) < events; {
		p, err := outboxes.OutboxEvents(t.Context(), q)
		require.NoError(t, err)
		seen, q.After = append(seen, p.Events...), p.Next
	}
	require.Less(t, heap(), before+events*outbox.MaxPayloadBytes/4)
	runtime.KeepAlive(seen)
}

// TestOutboxChangesAreLogged without the ids of events, and refused where nothing may be changed.
func TestOutboxChangesAreLogged(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	g, client := newOutboxService(t, admin.Config{Log: slog.NewTextHandler(&log, nil)})
	parkEvents(t, g, "mails", "ada@example.com")
	require.NoError(t, client.RetryEvent(t.Context(), "mails", "ada@example.com"))
	require.ErrorIs(t, client.DropEvent(t.Context(), "mails", "ada@example.com"), outbox.ErrNotParked)
	require.Regexp(t, `call="POST /v1/outbox/retry".*mails.*done=true\n.*call="POST /v1/outbox/drop".*mails.*done=false\n$`, log.String())
	require.NotContains(t, log.String(), "ada")

	g, client = newOutboxService(t, admin.Config{ReadOnly: true})
	parkEvents(t, g, "mails", "e-1")
	require.ErrorIs(t, client.RetryEvent(t.Context(), "mails", "e-1"), idem.ErrReadOnly)
	require.ErrorIs(t, client.DropEvent(t.Context(), "mails", "e-1"), idem.ErrReadOnly)
	stats, err := client.OutboxStats(t.Context(), "mails")
	require.NoError(t, err)
	require.Equal(t, uint64(1), stats[0].Parked)
}

// TestOutboxMetrics: no name of a bucket makes a line of its own, and no two of them are the same.
func TestOutboxMetrics(t *testing.T) {
	t.Parallel()
	var text bytes.Buffer
	m := admin.Metrics{Outboxes: []admin.OutboxStats{{Bucket: "a\"b\\\n", Parked: 2}, {Bucket: "\xfe", Parked: 3}, {Bucket: "\xff", Parked: 4}}}
	require.NoError(t, m.Write(&text))
	require.Contains(t, text.String(), `
idem_outbox_parked_events{bucket="a\"b\\\n"} 2
idem_outbox_parked_events{bucket="\"\\xfe\""} 3
idem_outbox_parked_events{bucket="\"\\xff\""} 4
`)
}

// TestOutboxRefusals sends what no client would. Nothing changes.
func TestOutboxRefusals(t *testing.T) {
	t.Parallel()
	g, client := newOutboxService(t, admin.Config{})
	parkEvents(t, g, "outbox", "e-1")
	h := admin.New(g, admin.Config{})
	s := httptest.NewServer(http.StripPrefix("/admin", h))
	t.Cleanup(func() { require.NoError(t, h.Close()); s.Close() })
	a := &api{s, g, h}
	for _, tt := range []struct {
		method, path string
		headers      []string
		status       int
		code         string
	}{
		{"GET", "/v1/outbox/retry?id=e-1", nil, 404, "unknown_path"},
		{"POST", "/v1/outbox/retry", nil, 404, "not_parked"},
		{"POST", "/v1/outbox/drop?id=%1b%5B2J%00", nil, 404, "not_parked"},
		{"POST", "/v1/outbox/drop?id=e-1&bucket=idem.records", nil, 400, "invalid_bucket"},
		{"POST", "/v1/outbox/drop?id=e-1&bucket=" + strings.Repeat("b", 500), nil, 400, "invalid_bucket"},
		{"POST", "/v1/outbox/drop?id=e-1", []string{"Origin", "https://evil.example"}, 403, "foreign_origin"},
		{"POST", "/v1/outbox/retry?id=e-1", []string{"Sec-Fetch-Site", "cross-site"}, 403, "foreign_origin"},
		{"GET", "/v1/outbox?limit=0", nil, 400, "invalid_parameter"},
		{"GET", "/v1/outbox?after=-1", nil, 400, "invalid_parameter"},
		{"GET", "/v1/outbox?after=1.%ff", nil, 400, "invalid_parameter"},
		{"GET", "/v1/outboxes?bucket=idem.meta", nil, 400, "invalid_bucket"},
	} {
		status, answer := a.call(t, tt.method, tt.path, "", tt.headers...)
		require.Equal(t, []any{tt.status, tt.code}, []any{status, answer["error"].(map[string]any)["code"]}, tt.path)
	}
	stats, err := client.OutboxStats(t.Context(), "")
	require.NoError(t, err)
	require.Equal(t, uint64(1), stats[0].Parked)
	status, _ := newAPI(t, admin.Config{}).call(t, "GET", "/v1/outboxes", "")
	require.Equal(t, http.StatusNotImplemented, status, "a store in memory")
}
