package ui_test

import (
	"encoding/binary"
	"encoding/json"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/result"
)

// item stores a command's record as idemctl each would. The state "retryable" is a failure that the next call retries.
func (s *site) item(t *testing.T, id, state, failure string, result *result.Command) {
	t.Helper()
	argv, err := idem.NewFingerprint(make([]byte, 32), idem.Parts{{Name: "argv", Data: []byte(id)}})
	require.NoError(t, err)
	now := idem.StoreNow(s.guard.Store())
	rec := idem.Record{
		Key: key(id), Kind: "run", Fingerprint: argv, Attempt: 1, Error: failure, Resume: state == "retryable",
		State: map[string]idem.State{
			"completed": idem.Completed, "failed": idem.Failed, "retryable": idem.Interrupted, "interrupted": idem.Interrupted, "processing": idem.Processing,
		}[state],
		CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
	}
	if rec.State == idem.Processing {
		rec.Owner, rec.LeaseUntil = "worker", rec.ExpiresAt
	}
	if result != nil {
		rec.Value, err = json.Marshal(result)
		require.NoError(t, err)
	}
	_, err = s.guard.Store().Create(t.Context(), rec)
	require.NoError(t, err)
}

// largeOutput stores standard output in separate records.
func (s *site) largeOutput(t *testing.T, id, text string) *result.Command {
	t.Helper()
	w := result.NewChunkWriter(s.guard.Store(), result.Chunks{Kind: "run.chunk", Key: key(id), Version: 1}, 1<<30, time.Hour)
	w.Add(append(binary.AppendUvarint(nil, uint64(len(text))<<1), text...))
	n, ok := w.Finish()
	require.True(t, ok)
	return &result.Command{Stored: &result.StoredOutput{Version: 1, Records: n, Bytes: int64(len(text))}}
}

func (s *site) page(t *testing.T, path string) string {
	t.Helper()
	status, page := s.get(t, path)
	require.Equal(t, 200, status, page)
	return page
}

// matches returns the first group of each match.
func matches(pattern, page string) (texts []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(page, -1) {
		texts = append(texts, html.UnescapeString(m[1]))
	}
	return texts
}

// TestBatchLinks follows every count of a batch to the records that it stands for.
func TestBatchLinks(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	s.item(t, "1", "completed", "", nil)
	s.item(t, "2", "retryable", "exit <1>\n&", nil)
	s.item(t, "3", "failed", "exit <1>\n&", nil)
	s.item(t, "4", "retryable", strings.Repeat("long ", 100), nil)
	s.item(t, "5", "interrupted", "exit <1>\n&", nil)
	s.item(t, "6", "processing", "", nil)

	overview := s.page(t, "")
	require.Contains(t, overview, `href="batch?scope=order"`)
	require.Contains(t, overview, `<strong>3</strong> <span class="state failed">`)
	require.NotContains(t, overview, "state retryable")
	require.Equal(t, []string{"order/2", "order/4"}, listed(t, s.page(t, "records?state=retryable")))
	require.Contains(t, s.page(t, "record?key=order/2"), `<span class="state failed">failed</span> The command failed.`)

	page := s.page(t, "batch?scope=order")
	require.Equal(t, []string{"1", "3", "1", "1"}, matches(`<strong>(\d+)</strong>`, page))
	var lists []string
	for _, link := range matches(`href="(records\?[^"]*)"`, page) {
		lists = append(lists, strings.ReplaceAll(strings.Join(listed(t, s.page(t, link)), ""), "order/", ""))
	}
	require.Equal(t, []string{"123456", "1", "234", "5", "6", "23", "4", "5"}, lists)

	require.Contains(t, s.page(t, "batch?scope=other"), "has no keys")
	status, _ := s.get(t, "batch?scope=a/b")
	require.Equal(t, 400, status)
}

func (s *site) output(t *testing.T, id string) (page string, passages []string) {
	t.Helper()
	page = s.page(t, "record?value=show&key="+url.QueryEscape(key(id).String()))
	return page, matches(`<span(?: class="stderr")?>([^<]*)</span>`, strings.Join(regexp.MustCompile(`(?s)<pre class="output.*?</pre>`).FindAllString(page, -1), ""))
}

func TestOutputIsText(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	for _, state := range []string{"completed", "failed", "retryable", "interrupted"} {
		s.item(t, state, state, "", &result.Command{NotKept: 5, Chunks: []result.Piece{
			{Stream: result.Stdout, Data: []byte("\x1b[1;31m<b>\x1b[0m\x1b]0;title\a caf\xc3")},
			{Stream: result.Stdout, Data: []byte("\xa9\r\n1%\r2%")},
			{Stream: result.Stderr, Data: []byte("\xff\x00\b\u202e\x1b")},
		}})
		page, passages := s.output(t, state)
		require.Equal(t, []string{"<b> café\n1%\n2%", `\xff\x00\b\u202e\x1b`}, passages, state)
		require.Contains(t, page, "5 B more, which were not kept")
		require.NotContains(t, s.page(t, "record?key=order/"+state), "café", "output is shown only on request")
	}

	hiding := newSite(t, ui.Config{HideValues: true})
	hiding.item(t, "1", "completed", "", hiding.largeOutput(t, "1", "private"))
	page, _ := hiding.output(t, "1")
	require.NotContains(t, page, "private")
}

func TestLargeOutput(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	result := s.largeOutput(t, "1", "first "+strings.Repeat("€", 300_000)+" the last")
	s.item(t, "1", "completed", "", result)
	page, passages := s.output(t, "1")
	require.Len(t, passages, 2)
	require.Regexp(t, `^first €+$`, passages[0])
	require.Regexp(t, `^€+ the last$`, passages[1])
	require.Less(t, len(page), 80<<10)
	require.Contains(t, page, "not shown")
	require.Regexp(t, `<dt>Size</dt><dd>[89]\d\d[.\d]* [kK]i?B`, page, "the size includes the output")

	result = s.largeOutput(t, "2", "what is left")
	result.Stored.Records++
	s.item(t, "2", "completed", "", result)
	page, passages = s.output(t, "2")
	require.Equal(t, []string{"what is left"}, passages)
	require.Contains(t, page, "missing from the store")
}

func TestBatchShowsItsList(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		`{"items":40,"not_started":34}`:     "The last list had 40 items; not started: 34.",
		`{"items":40,"not_started":null}`:   "The last list had 40 items; not started: about 39.",
		`{"items":0,"not_started":0}`:       "The last list had 0 items; not started: 0.",
		`{"items":null,"not_started":null}`: "The last list was not read to its end",
		``:                                  "have no record and are not counted",
	} {
		s := newSite(t, ui.Config{})
		s.item(t, "1", "completed", "", nil)
		rec, err := s.guard.Store().Get(t.Context(), key("1"))
		require.NoError(t, err)
		rec.Key, rec.Kind, rec.Value = idem.Key{Scope: "each.command", ID: "order"}, "each.command", []byte(value)
		_, err = s.guard.Store().Create(t.Context(), rec)
		require.NoError(t, err)
		require.Contains(t, s.page(t, "batch?scope=order"), want)
	}
}

func TestBatchCountsAReleasedItemAsNotStarted(t *testing.T) {
	t.Parallel()
	s := newSite(t, ui.Config{})
	s.item(t, "1", "completed", "", nil)
	items, notStarted := int64(40), int64(37)
	list := worklist.Stored{List: worklist.List{Items: &items, NotStarted: &notStarted}}
	for _, id := range []string{"1", "2", "3"} {
		list.Open.Add(id)
	}
	rec, err := s.guard.Store().Get(t.Context(), key("1"))
	require.NoError(t, err)
	rec.Key, rec.Kind = idem.Key{Scope: "each.command", ID: "order"}, "each.command"
	rec.Value, err = json.Marshal(list)
	require.NoError(t, err)
	_, err = s.guard.Store().Create(t.Context(), rec)
	require.NoError(t, err)

	require.Contains(t, s.page(t, "batch?scope=order"), "The last list had 40 items; not started: 39.")
	require.Contains(t, s.page(t, ""), ">39</td>")
}

func TestBatchOfAnEndedPeriod(t *testing.T) {
	t.Parallel()
	const scope = "dump@2001-01-01@UTC"
	s := newSite(t, ui.Config{})
	s.item(t, "1", "retryable", "exit 1", nil)
	rec, err := s.guard.Store().Get(t.Context(), key("1"))
	require.NoError(t, err)
	rec.Key.Scope = scope
	_, err = s.guard.Store().Create(t.Context(), rec)
	require.NoError(t, err)
	rec.Key, rec.Kind, rec.Value = idem.Key{Scope: "each.command", ID: scope}, "each.command", []byte(`{"items":40,"not_started":37}`)
	rec.State, rec.Resume, rec.Error = idem.Completed, false, ""
	_, err = s.guard.Store().Create(t.Context(), rec)
	require.NoError(t, err)

	require.Contains(t, s.page(t, ""), ">37</td>")
	require.Contains(t, s.page(t, "batch?scope=order"), "retries")
	require.NotContains(t, s.page(t, "batch?scope="+scope), "retries")
}
