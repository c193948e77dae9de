package ui_test

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
)

// slowScan takes delay to read each record.
type slowScan struct {
	idem.Store
	delay time.Duration
}

func (s slowScan) Scan(ctx context.Context, q idem.Query) iter.Seq2[idem.Record, error] {
	return func(yield func(idem.Record, error) bool) {
		s.Store.Scan(ctx, q)(func(rec idem.Record, err error) bool {
			time.Sleep(s.delay)
			return yield(rec, err)
		})
	}
}

func TestOverviewMarksPartialCounts(t *testing.T) {
	t.Parallel()
	for delay, want := range map[time.Duration]string{
		10 * time.Millisecond:  `(?s)<h1>100 keys.*<strong>100</strong>`,
		100 * time.Millisecond: `(?s)<h1>At least \d\d keys.*<strong>at least \d\d</strong>`,
	} {
		synctest.Test(t, func(t *testing.T) {
			store := slowScan{idem.NewMemoryStore(idem.MemoryConfig{}), delay}
			for i := range 100 {
				_, err := store.Create(t.Context(), idem.Record{Key: key(fmt.Sprint(i)), State: idem.Interrupted, ExpiresAt: time.Now().Add(time.Hour)})
				require.NoError(t, err)
			}
			g, err := idem.New(store, idem.WithSecret(make([]byte, 32)))
			require.NoError(t, err)
			page, w := ui.New(g, ui.Config{}), httptest.NewRecorder()
			page.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
			require.NoError(t, page.Close())
			require.NoError(t, g.Close())
			require.Regexp(t, want, w.Body.String())
		})
	}
}

func TestOverviewMasksURLsInErrors(t *testing.T) {
	t.Parallel()
	// An interrupted key is listed by itself, and a retryable one only as the error of its batch.
	for _, state := range []string{"interrupted", "retryable"} {
		for _, hidden := range []bool{false, true} {
			s := newSite(t, ui.Config{HideValues: hidden})
			s.item(t, "1", state, "no answer: https://a.example/?k=s3cret", nil)
			page := s.page(t, "")
			require.Contains(t, page, "no answer", state)
			require.Equal(t, !hidden, strings.Contains(page, "s3cret"), "%s, HideValues: %t", state, hidden)
		}
	}
}

func TestCountsAgree(t *testing.T) {
	t.Parallel()
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	page := ui.New(g, ui.Config{})
	s := &site{httptest.NewServer(http.StripPrefix("/idem", page)), g}
	t.Cleanup(func() { require.NoError(t, page.Close()); s.Close(); require.NoError(t, g.Close()) })
	for range 2 {
		_, err := s.do(t, "done", nil)
		require.NoError(t, err)
	}
	require.Contains(t, s.page(t, "record?key=order/done"), "Answered 1 replay,")

	s.item(t, "1", "interrupted", "killed", nil)
	s.item(t, "2", "interrupted", "killed", nil)
	require.Contains(t, s.page(t, "batch?scope=order"), "<strong>2</strong>")
	rec, err := g.Store().Get(t.Context(), key("2"))
	require.NoError(t, err)
	rec.OnInterrupted = idem.RecoveryRerun
	_, err = g.Store().Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)
	require.Regexp(t, `(?s)<h1>1 key is waiting to be resolved.*safe to repeat.*interrupted">2<`, s.page(t, ""))
}
