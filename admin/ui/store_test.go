package ui_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/idemhttp"
)

// oldStore has a history, a warning, and one record that cannot be read.
type oldStore struct {
	*idem.MemoryStore
	damaged idem.Key
	gone    bool // the damaged record was removed
}

func (s *oldStore) Info(context.Context) (idem.BoltInfo, error) {
	return idem.BoltInfo{ID: "1", Path: "/var/lib/shop.db", Warnings: []string{"the file has mode 0644"}}, nil
}

func (s *oldStore) History(context.Context) ([]idem.HourCounts, error) {
	now := s.Now().Truncate(time.Hour)
	hour := func(ago time.Duration, events map[idem.EventKind]uint64) idem.HourCounts {
		calls := idem.CallCounts{Events: events}
		return idem.HourCounts{Hour: now.Add(-ago * time.Hour), CallCounts: calls, Scopes: map[string]idem.CallCounts{"order": calls}}
	}
	return []idem.HourCounts{
		hour(24, map[idem.EventKind]uint64{idem.EventExecuted: 5000}), // not in the last 24 hours
		hour(23, map[idem.EventKind]uint64{idem.EventExecuted: 1234}),
		hour(0, map[idem.EventKind]uint64{idem.EventReplayed: 17, idem.EventMismatch: 3, idem.EventFailed: 4}),
	}, nil
}

func (s *oldStore) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	if key == s.damaged && !s.gone {
		return idem.Record{}, idem.ErrCorrupt
	}
	return s.MemoryStore.Get(ctx, key)
}

func (s *oldStore) Scan(ctx context.Context, q idem.Query) iter.Seq2[idem.Record, error] {
	return func(yield func(idem.Record, error) bool) {
		if s.gone || yield(idem.Record{Key: s.damaged}, idem.ErrCorrupt) {
			s.MemoryStore.Scan(ctx, q)(yield)
		}
	}
}

func (s *oldStore) Discard(_ context.Context, key idem.Key) error {
	s.gone = key == s.damaged
	return nil
}

func newOldSite(t *testing.T) (*site, *oldStore) {
	t.Helper()
	store := &oldStore{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{}), damaged: key("0")}
	g, err := idem.New(store)
	require.NoError(t, err)
	page := ui.New(g, ui.Config{AllowWrites: true})
	s := httptest.NewServer(http.StripPrefix("/idem", page))
	t.Cleanup(func() { require.NoError(t, page.Close()); s.Close() })
	return &site{s, g}, store
}

func TestOverviewOfAFile(t *testing.T) {
	t.Parallel()
	s, _ := newOldSite(t)
	_, page := s.get(t, "")
	require.Contains(t, page, "the file has mode 0644")
	require.Contains(t, page, "shop.db")
	require.Contains(t, page, "<span>executed</span> 1,234")
	require.Contains(t, page, "<td>0</td><td>17</td><td>3</td><td>4</td>")
	require.Contains(t, page, "4 calls failed for an unrecorded reason, 3 calls reused a key with different input", "the trouble of a scope")
	_, page = s.get(t, "?days=14")
	require.Contains(t, page, "<span>executed</span> 6,234")
}

// TestServiceWithoutFile shows the store of a service that has its records in a server, as idemctl ui --addr does.
func TestServiceWithoutFile(t *testing.T) {
	t.Parallel()
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	api := admin.New(g, admin.Config{})
	service := httptest.NewServer(api)
	t.Cleanup(func() { service.Close(); require.NoError(t, api.Close()) })
	there, err := admin.Connect(t.Context(), service.Client(), service.URL)
	require.NoError(t, err)
	shown, err := idem.New(there, idem.WithSecret(make([]byte, 32)))
	require.NoError(t, err)
	page := ui.New(shown, ui.Config{})
	server := httptest.NewServer(http.StripPrefix("/idem", page))
	t.Cleanup(func() { require.NoError(t, page.Close()); server.Close() })
	s := &site{server, g}
	_, err = s.do(t, "7", nil)
	require.NoError(t, err)

	status, overview := s.get(t, "")
	require.Equal(t, http.StatusOK, status, overview)
	require.Contains(t, overview, service.URL)
	require.NotContains(t, overview, `id="file"`)
	_, records := s.get(t, "records")
	require.Equal(t, []string{"order/7"}, listed(t, records))
}

func TestDamagedRecord(t *testing.T) {
	t.Parallel()
	s, store := newOldSite(t)
	_, page := s.get(t, "records?state=damaged")
	require.Equal(t, []string{"order/0"}, listed(t, page))
	status, page := s.get(t, "record?key=order%2F0")
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, page, "cannot be read")
	_, confirm := s.get(t, "remove?key=order%2F0")
	s.fill(t, confirm, "remove")
	require.True(t, store.gone)
}

func TestSettleWithAResponse(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	request := idem.Parts{{Name: "method"}, {Name: "path"}, {Name: "query"}}
	_, err := idem.Do(t.Context(), s.guard, key("7"), request, func(context.Context, *idem.Attempt) ([]byte, error) {
		return nil, idem.Unknown(errors.New("no answer"))
	}, idem.WithKind("http"))
	require.Error(t, err)
	_, form := s.get(t, "settle?key=order%2F7")
	status, _ := s.fill(t, form, "settle", "verdict", "completed", "value", "{}", "reason", "seen", "sure", "yes")
	require.Equal(t, http.StatusUnprocessableEntity, status, "a body needs a status")
	s.fill(t, form, "settle", "verdict", "completed", "status", "201", "value", `{"id":7}`, "reason", "seen", "sure", "yes")
	rec, err := s.guard.Store().Get(t.Context(), key("7"))
	require.NoError(t, err)
	var response idemhttp.Response
	require.NoError(t, response.UnmarshalBinary(rec.Value))
	require.Equal(t, http.StatusCreated, response.Status)
	require.JSONEq(t, `{"id":7}`, string(response.Body))
	_, page := s.get(t, "record?key=order%2F7&value=show")
	require.Contains(t, page, "Status 201")
}

func TestEventStream(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+"/idem/events/stream", nil)
	require.NoError(t, err)
	resp, err := s.Client().Do(r)
	require.NoError(t, err)
	defer resp.Body.Close()
	lines := bufio.NewReader(resp.Body)
	_, err = lines.ReadString('\n') // empty: it listens
	require.NoError(t, err)
	_, err = s.do(t, "1", nil)
	require.NoError(t, err)
	line, err := lines.ReadBytes('\n')
	require.NoError(t, err)
	var event admin.Event
	require.NoError(t, json.Unmarshal(line, &event))
	require.Equal(t, "order/1", event.Key)
	require.Equal(t, idem.EventExecuted, event.Kind)
}
