package tests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/batch"
)

// reports reads the reports about the scope s of a program's store.
type reports struct {
	t     *testing.T
	guard *idem.Guard
	path  string
}

func newReports(t *testing.T) reports {
	path := filepath.Join(t.TempDir(), "idem.db")
	g, err := idem.OpenShared(path)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return reports{t, g, path}
}

func (r reports) ask(args ...string) string {
	out, err := exec.CommandContext(r.t.Context(), "idemctl", append(args, "--db", r.path)...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		r.t.Fatal(err, string(exit.Stderr))
	}
	require.NoError(r.t, err)
	return string(out)
}

func (r reports) page(path string) string {
	h, w := ui.New(r.guard, ui.Config{}), httptest.NewRecorder()
	defer func() { require.NoError(r.t, h.Close()) }()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/"+path, nil))
	require.Equal(r.t, http.StatusOK, w.Code, w.Body)
	return html.UnescapeString(w.Body.String())
}

// agree requires the same counts, none of which is 0, in every report.
func (r reports) agree(done, failed, interrupted int) {
	r.t.Helper()
	want := [3]int64{int64(done), int64(failed), int64(interrupted)}
	counts, err := r.guard.Counts(r.t.Context(), "s")
	require.NoError(r.t, err)
	require.Equal(r.t, want, [3]int64{counts.Done, counts.Failed, counts.Interrupted})
	require.Zero(r.t, counts.NotStarted)
	require.NoError(r.t, json.Unmarshal([]byte(r.ask("stats", "--scope", "s", "-o", "json")), &counts))
	require.Equal(r.t, want, [3]int64{counts.Done, counts.Failed, counts.Interrupted})
	for _, command := range []string{"stats", "report"} {
		require.Regexp(r.t, fmt.Sprintf(`(?m)^\s*s\s+%d\s+%d\s+%d\s`, done, failed, interrupted), r.ask(command))
	}
	require.Regexp(r.t, fmt.Sprintf(`(?s)<strong>%d<.*<strong>%d<.*<strong>%d<`, done, failed, interrupted), r.page("batch?scope=s"))
	require.Regexp(r.t, fmt.Sprintf(`>s</bdi></a></td><td[^>]*>%d</td><td[^>]*>%d</td><td[^>]*>%d<`, done, failed, interrupted), r.page(""))
}

func TestReportsEqualTheSummaryOfAGoBatch(t *testing.T) {
	t.Parallel()
	r, busy := newReports(t), errors.New("busy")
	ends := map[string]error{"b": busy, "c": idem.Permanent(busy), "d": idem.Unknown(busy), "e": idem.Unknown(busy)}
	items := []string{"a", "a", "A", "A", "a", "b", "b", "B", "c", "c", "d", "d", "d", "e", "", ""}
	for range 2 { // the second call finds records
		summary, err := batch.Run(t.Context(), r.guard, "s", items, strings.ToLower, func(_ context.Context, id string) (int, error) { return 1, ends[id] })
		require.ErrorIs(t, err, batch.ErrIncomplete)
		require.Equal(t, [3]int{3, 9, 4}, [3]int{summary.Completed + summary.Skipped, summary.Failed, summary.Interrupted})
		r.agree(3, 9, 4)
		require.NotContains(t, r.ask("stats", "--scope", "s"), "has changed")
		require.NotContains(t, r.page("records?scope=s&items=yes&state=completed,failed,retryable&shown=failed"), "key=s%2Fa")
		for it, err := range batch.Items[int](t.Context(), r.guard, "s", batch.Only(batch.Failed)) {
			require.NoError(t, err)
			require.NotEqual(t, "a", it.Key.ID)
		}
	}
	require.Contains(t, r.ask("stats", "--scope", "s"), "The counts include 6 duplicates")

	r.ask("resolve", "s/d", "--completed", "--reason", "found")
	r.agree(6, 9, 1)
	require.NoError(t, r.guard.Forget(t.Context(), idem.Key{Scope: "s", ID: "a"}))
	counts, err := r.guard.Counts(t.Context(), "s")
	require.NoError(t, err)
	require.Equal(t, idem.Counts{Done: 3, Failed: 9, Interrupted: 1, Retryable: 1, Listed: 16, NotStarted: 1}, counts)
}

// failingList yields n items, and then the error unless that is nil.
func failingList(n int, err error) func(func(string, error) bool) {
	return func(yield func(string, error) bool) {
		for i := range n {
			if !yield(fmt.Sprint(i), nil) {
				return
			}
		}
		if err != nil {
			yield("", err)
		}
	}
}

func TestReportsShowAFailedListing(t *testing.T) {
	t.Parallel()
	failure := errors.New("get https://ann:secret@example.com/rows?token=secret: <page 2> is gone")
	for _, before := range []int{0, 5} {
		r := newReports(t)
		run := func(listErr error, opts ...batch.Option) (texts []string) {
			_, err := batch.Run(t.Context(), r.guard, "s", failingList(before, listErr), idem.IDFor, func(context.Context, string) (int, error) { return 1, nil }, opts...)
			require.ErrorIs(t, err, listErr)
			counts, err := r.guard.Counts(t.Context(), "s")
			require.NoError(t, err)
			return []string{
				counts.ListError, r.ask("stats"), r.ask("stats", "--scope", "s"), r.ask("report"), r.ask("report", "--full"),
				html.UnescapeString(r.ask("report", "--html", "-")), r.ask("doctor"), r.page(""), r.page("batch?scope=s"),
			}
		}
		for _, texts := range [][]string{run(failure), run(nil, batch.DryRun())} {
			for _, text := range texts {
				require.Regexp(t, `example.com\S*\s+<page\s+2>\s+is\s+gone`, text)
				require.NotContains(t, text, "secret@")
				require.NotContains(t, text, "=secret")
			}
		}
		for _, text := range run(nil) {
			require.NotContains(t, text, "example.com")
		}
	}
}

func TestSliceHasItsTotalWhileItsFirstItemRuns(t *testing.T) {
	t.Parallel()
	r, items := newReports(t), make([]int, 5000)
	for i := range items {
		items[i] = i
	}
	_, err := batch.Run(t.Context(), r.guard, "s", items, strconv.Itoa, func(ctx context.Context, _ int) (int, error) {
		assert.Eventually(t, func() bool {
			counts, err := r.guard.Counts(ctx, "s")
			return err == nil && counts == idem.Counts{Running: 1, Listed: 5000, NotStarted: 4999}
		}, time.Minute, 10*time.Millisecond)
		return 0, nil
	}, batch.Limit(1))
	require.NoError(t, err)
}
