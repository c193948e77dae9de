package ui_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func (s *site) post(t *testing.T, path string, form url.Values) string {
	t.Helper()
	status, page := s.send(t, http.MethodPost, path, form)
	require.Equal(t, http.StatusOK, status, page)
	return page
}

// previewResolution fills in the form for the outcome.
func (s *site) previewResolution(t *testing.T, filter, verdict string) string {
	t.Helper()
	form := fields(s.page(t, "bulk?do=resolve&all=yes&"+filter))
	form.Set("verdict", verdict)
	form.Set("message", "given up")
	form.Set("reason", "checked")
	return s.post(t, "bulk", form)
}

// stored returns the state of every record by its key.
func (s *site) stored(t *testing.T) map[string]string {
	t.Helper()
	states := make(map[string]string)
	for rec, err := range s.guard.Store().Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		if rec.Kind != "idem.released" {
			states[strings.TrimPrefix(rec.Key.String(), "order/")] = rec.State.String()
		}
	}
	return states
}

// rewrite gives a record a new version.
func (s *site) rewrite(t *testing.T, id string) {
	t.Helper()
	rec, err := s.guard.Store().Get(t.Context(), key(id))
	require.NoError(t, err)
	_, err = s.guard.Store().Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)
}

func TestBulkAppliesOnlyThePreview(t *testing.T) {
	t.Parallel()
	for verdict, want := range map[string]string{"completed": "completed", "failed": "failed", "retry": "", "remove": ""} {
		s := newSite(t, ui.Config{AllowWrites: true})
		for i := range 300 { // more than a page, and than are written at once
			s.interrupt(t, fmt.Sprint("item ", i), "killed")
		}
		s.item(t, "large", "interrupted", "killed", s.largeOutput(t, "large", "output"))
		s.item(t, "changes", "interrupted", "killed", nil)
		s.item(t, "other error", "interrupted", "timeout", nil)
		before := s.stored(t)
		page := s.page(t, "bulk?do=remove&all=yes&error=killed&state=interrupted")
		if verdict != "remove" {
			page = s.previewResolution(t, "error=killed", verdict)
		}
		require.Contains(t, page, "302 records?")
		require.Equal(t, before, s.stored(t), "a preview changes nothing")

		s.rewrite(t, "changes")
		s.item(t, "new", "interrupted", "killed", nil)
		done := s.post(t, "bulk-apply", fields(page))
		require.Contains(t, done, "d 301 records")
		require.Equal(t, []string{"order/changes"}, listed(t, done))
		after := s.stored(t)
		for id := range before {
			if id == "changes" || id == "other error" {
				require.Equal(t, "interrupted", after[id], id)
			} else if strings.HasPrefix(id, "run.chunk/") {
				require.Equal(t, verdict == "completed", after[id] != "", "%s: only a success keeps its output", verdict)
			} else {
				require.Equal(t, want, after[id], "%s: %s", verdict, id)
			}
		}
		require.Equal(t, "interrupted", after["new"])
		require.Contains(t, s.post(t, "bulk-apply", fields(page)), "d 0 records", "a second click changes nothing")
	}
}

func TestBulkSkips(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	for _, state := range []string{"completed", "interrupted", "processing", "retryable"} {
		s.item(t, state, state, "", nil)
	}
	now := idem.StoreNow(s.guard.Store())
	_, err := s.guard.Store().Create(t.Context(), idem.Record{Key: key("token"), Kind: "token", State: idem.Completed, CreatedAt: now, ExpiresAt: now.Add(time.Hour)})
	require.NoError(t, err)

	require.Equal(t, []string{"order/interrupted"}, listed(t, s.previewResolution(t, "prefix=order/", "completed")))
	require.Equal(t, []string{"order/retryable"}, listed(t, s.previewResolution(t, "state=retryable,processing,completed", "completed")))
	page := s.page(t, "bulk?do=remove&all=yes&prefix=order/")
	require.Equal(t, []string{"order/completed", "order/retryable"}, listed(t, page))
	require.Contains(t, page, "interrupted or unfinished: filter by its state")
	page = s.page(t, "bulk?do=remove&all=yes&state=interrupted")
	require.Equal(t, []string{"order/interrupted"}, listed(t, page))
	require.Contains(t, page, "the outcome of 1 key is unknown")
	require.Equal(t, []string{"order/token"}, listed(t, s.page(t, "bulk?do=remove&all=yes&kind=token")))

	picks := matches(`name="pick" value="([^"]*)"`, s.page(t, "records"))
	require.Len(t, picks, 4)
	s.rewrite(t, "completed")
	page = s.post(t, "bulk", url.Values{"do": {"remove"}, "pick": picks[:2]})
	require.Equal(t, []string{"order/interrupted"}, listed(t, page))
	require.Contains(t, page, "changed since the list was loaded")
}

// flakyStore lets a stalled attempt run again without a new version, and fails deletions.
type flakyStore struct {
	idem.Store
	revived, broken atomic.Bool
}

func (s *flakyStore) LeaseRuns(idem.Record) bool { return s.revived.Load() }

func (s *flakyStore) Delete(ctx context.Context, k idem.Key, version uint64) error {
	if s.broken.Load() && k.ID == "2" {
		return errors.New("the disk is full")
	}
	return s.Store.Delete(ctx, k, version)
}

func TestBulkAfterThePreview(t *testing.T) {
	t.Parallel()
	store := &flakyStore{Store: idem.NewMemoryStore(idem.MemoryConfig{})}
	g, err := idem.New(store, idem.WithSecret(make([]byte, 32)))
	require.NoError(t, err)
	handler := ui.New(g, ui.Config{AllowWrites: true})
	s := &site{httptest.NewServer(http.StripPrefix("/idem", handler)), g}
	t.Cleanup(func() { require.NoError(t, handler.Close()); s.Close() })
	s.item(t, "1", "completed", "", nil)
	s.item(t, "2", "completed", "", nil)
	s.item(t, "stalled", "processing", "", nil)
	page := s.page(t, "bulk?do=remove&all=yes&state=completed,interrupted")
	require.Contains(t, page, "Remove 3 records?")

	store.revived.Store(true)
	store.broken.Store(true)
	status, page := s.send(t, http.MethodPost, "bulk-apply", fields(page))
	require.Equal(t, http.StatusInternalServerError, status)
	require.Contains(t, page, "Removed 1 record<")
	require.Contains(t, page, "the disk is full")

	store.broken.Store(false)
	require.Contains(t, s.post(t, "bulk-apply", fields(page)), "Removed 1 record<")
	require.Equal(t, map[string]string{"stalled": "processing"}, s.stored(t))
}

// TestBulkContinues has more keys than one preview holds.
func TestBulkContinues(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true})
	now := idem.StoreNow(s.guard.Store())
	for i := range 16_000 {
		_, err := s.guard.Store().Create(t.Context(), idem.Record{Key: key(fmt.Sprintf("%0255d", i)), State: idem.Completed, CreatedAt: now, ExpiresAt: now.Add(time.Hour)})
		require.NoError(t, err)
	}
	page, previews := s.page(t, "bulk?do=remove&all=yes&prefix=order/"), 1
	for strings.Contains(page, "<form") {
		action := matches(`<form method="post" action="([^"]*)"`, page)[0]
		if action == "bulk" {
			previews++
		}
		page = s.post(t, action, fields(page))
	}
	require.Greater(t, previews, 1)
	require.Empty(t, s.stored(t))
}

func TestBulkUsesResults(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{AllowWrites: true, Results: map[string]ui.ResultFunc{
		"func": func(_ context.Context, rec *idem.Record, _ bool, _ string) ([]byte, error) {
			if rec.Key.ID == "unfit" {
				return nil, errors.New("no receipt")
			}
			return []byte(`"encoded"`), nil
		},
	}})
	s.interrupt(t, "fit", "no answer")
	s.interrupt(t, "unfit", "no answer")
	s.item(t, "command", "interrupted", "killed", nil)
	page := s.previewResolution(t, "state=interrupted", "completed")
	require.Equal(t, []string{"order/command", "order/fit"}, listed(t, page))
	s.post(t, "bulk-apply", fields(page))
	res, err := s.do(t, "fit", nil)
	require.NoError(t, err)
	require.Equal(t, "encoded", res.Value)
	rec, err := s.guard.Store().Get(t.Context(), key("command"))
	require.NoError(t, err)
	_, replays := result.OfCommand(&rec)
	require.True(t, replays)
}

func TestBulkRejects(t *testing.T) {
	t.Parallel()
	s, readOnly := newSite(t, ui.Config{AllowWrites: true}), newSite(t, ui.Config{})
	s.item(t, "1", "interrupted", "killed", nil)
	readOnly.item(t, "1", "interrupted", "killed", nil)
	confirmed := fields(s.page(t, "bulk?do=remove&all=yes&state=interrupted"))
	require.NotContains(t, readOnly.page(t, "records?prefix=order/"), "bulk")
	for _, path := range []string{"bulk", "bulk-apply"} {
		status, _ := readOnly.send(t, http.MethodPost, path, confirmed)
		require.Equal(t, http.StatusForbidden, status)
		status, _ = s.send(t, http.MethodPost, path, confirmed, "Sec-Fetch-Site", "cross-site")
		require.Equal(t, http.StatusForbidden, status)
	}
	status, _ := s.get(t, "bulk-apply?"+confirmed.Encode())
	require.Equal(t, http.StatusNotFound, status)

	picked := "&pick=" + confirmed.Get("pick")
	for request, want := range map[string]int{
		"bulk?do=remove&prefix=order/":                                              http.StatusBadRequest,
		"bulk?do=remove&all=yes":                                                    http.StatusBadRequest,
		"bulk?do=remove&pick=nonsense":                                              http.StatusBadRequest,
		"bulk?do=resolve&verdict=retry&reason=" + picked:                            http.StatusUnprocessableEntity,
		"bulk?do=resolve&verdict=failed&reason=why" + picked:                        http.StatusUnprocessableEntity,
		"bulk?do=resolve&verdict=retry&reason=" + strings.Repeat("x", 901) + picked: http.StatusUnprocessableEntity,
		"bulk-apply?do=remove&all=yes&prefix=order/":                                http.StatusBadRequest,
		"bulk-apply?do=resolve&reason=why" + picked:                                 http.StatusBadRequest,
		"bulk-apply?do=" + picked:                                                   http.StatusBadRequest,
	} {
		status, _ := s.send(t, http.MethodPost, request, url.Values{})
		require.Equal(t, want, status, request)
	}
	require.Equal(t, map[string]string{"1": "interrupted"}, s.stored(t))
	require.Equal(t, map[string]string{"1": "interrupted"}, readOnly.stored(t))
}
