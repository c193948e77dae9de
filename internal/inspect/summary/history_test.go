package summary

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

func TestKeyKeepsFailingAfterADay(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		key, note  string
		span, age  time.Duration
		persistent int64
	}{
		"a day":        {key: "run/a", span: day},
		"longer":       {key: "run/a", span: day + time.Second, persistent: 1},
		"a week ago":   {key: "run/a", span: 2 * day, age: 4 * day},
		"released":     {key: "run/a", span: 2 * day, note: note.Resolved("repaired")},
		"open period":  {key: "run/a@2999-01@UTC", span: 2 * day, persistent: 1},
		"ended period": {key: "run/a@2001-01@UTC", span: 2 * day},
	} {
		s, rec := New(time.Now(), 1, nil), command(t, c.key, "retryable")
		last := s.At.Add(-3*day - c.age) // the time since then does not add to the span
		rec.Note, rec.Failures = c.note, &idem.FailureHistory{Count: 2, Since: last.Add(-c.span), LastAt: last}
		s.Add(rec, "retryable", nil)
		s.Reached("")
		f := s.Attention.Failures
		require.Equal(t, []int64{1, c.persistent, 1 - c.persistent}, []int64{f.Retryable.Count, f.Persistent.Count, f.Transient.Count}, name)
	}
}

func TestRejectedCallsAgeLikeFailures(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		key       string
		count     int
		span, age time.Duration
		want      [3]int64 // Rejected, LongRejected and ChangedEnded
	}{
		"once":         {key: "run/a", count: 1},
		"for a day":    {key: "run/a", count: 9, span: day, want: [3]int64{1, 0, 0}},
		"longer":       {key: "run/a", count: 2, span: day + time.Second, age: 6 * day, want: [3]int64{0, 1, 0}},
		"a week ago":   {key: "run/a", count: 9, span: 2 * day, age: 7 * day},
		"open period":  {key: "run/a@2999-01@UTC", count: 2, span: 2 * day, want: [3]int64{0, 1, 0}},
		"ended period": {key: "run/a@2001-01@UTC", count: 2, span: 2 * day, want: [3]int64{0, 0, 1}},
	} {
		s, rec := New(time.Now(), 1, nil), command(t, c.key, "completed")
		last := s.At.Add(-c.age)
		rec.State, rec.Error = idem.Completed, shown.Rejections{Count: c.count, First: last.Add(-c.span), Last: last}.String()
		s.Add(rec, "completed", nil)
		s.Reached("")
		f := s.Attention.Failures
		require.Equal(t, c.want, [3]int64{f.Rejected.Count, f.LongRejected.Count, f.ChangedEnded.Count}, name)
		require.Empty(t, s.Errors, name)
	}
}

func TestPermanentFailureIsNotedUnlessRoutine(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for name, c := range map[string]struct {
		successes int
		age       time.Duration
		note      string
		history   []idem.HourCounts
		only      *selector.Matcher
		noted     int64
	}{
		"alone":            {noted: 1},
		"half":             {successes: 1, noted: 1},
		"most succeed":     {successes: 2},
		"purged successes": {history: []idem.HourCounts{hourOf(now, "s", idem.EventExecuted, 9)}},
		"old":              {age: recentFailure},
		"resolved":         {note: note.Resolved("canceled")},
		"only failures":    {only: &selector.Matcher{Selector: selector.Selector{States: []string{"failed"}}}},
	} {
		s := New(now, 1, c.history)
		s.Only = c.only
		for i := range c.successes {
			s.Add(&idem.Record{Key: idem.Key{Scope: "s", ID: strconv.Itoa(i)}, Kind: "func", State: idem.Completed}, "completed", nil)
		}
		s.Add(&idem.Record{Key: idem.Key{Scope: "s", ID: "x"}, Kind: "func", State: idem.Failed, UpdatedAt: now.Add(-c.age), Note: c.note}, "failed", nil)
		s.Reached("")
		require.Equal(t, c.noted, s.Attention.Permanent.Count, name)
	}
}

func TestOneCauseIsOneGroupWhateverItsFile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ id, text, want string }{
		{"1", "PUT https://h/photos/NAME.jpg: 503", "PUT https://h/…: 503"},
		{"https://NAME.example/a", `Get "https://NAME.example/…": EOF`, `Get "…": EOF`},
		{"inbox/NAME.jpg", "NAME.jpg is too large", "… is too large"},
		{"/srv/my NAME.jpg", "open photos/my NAME.jpg: denied", "open …: denied"},
		{"1", "read /srv/NAME: i/o timeout", "read …: i/o timeout"},
		{"7", "'out/NAME.tar.gz' got HTTP/1.1 503", "'…' got HTTP/1.1 503"},
		{"1", `open C:\data\NAME: denied`, "open …: denied"},
	} {
		var b Batch
		var all []idem.Record
		for i, name := range []string{"ash", "birch", "cedar"} {
			named := strings.NewReplacer("NAME", name).Replace
			all = append(all, idem.Record{Key: idem.Key{Scope: "s", ID: named(c.id)}, Kind: "func", State: idem.Failed, Error: named(c.text)})
			b.Add(&all[i], "failed", nil)
		}
		b.Finish()
		require.Len(t, b.Errors, 1, c.text)
		g := b.Errors[0]
		require.Equal(t, c.want, g.Text())
		for _, rec := range all {
			require.Contains(t, rec.Error, g.Literal())
			require.True(t, InGroup(&rec, "failed", nil, func(text string) bool { return text == g.Error }), rec.Error)
		}
	}
}
