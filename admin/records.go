package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// item is a record in an answer.
type item struct {
	Record
	GraceUntil *string `json:"grace_until"`
	NextCall   *string `json:"next_call"`
	// Stored is the record as idem.MarshalRecord writes it, for programs that need all of it.
	Stored  []byte `json:"stored,omitempty"`
	Problem *Error `json:"problem,omitempty"` // why it cannot be read
}

// page is a part of a list.
type page struct {
	Records []item `json:"records"`
	// Next goes on from here as the parameter after, as it is. "" at the end.
	Next string `json:"next"`
	// Seen counts the records that were looked at for it, by state.
	Seen map[string]int `json:"seen"`
	// Kinds counts them by kind. Those of no kind are under "".
	Kinds map[string]int `json:"kinds"`
	// Ignored names the parameters that are unknown or empty.
	Ignored []string `json:"ignored"`
}

// written is the answer to a write.
type written struct {
	Version   uint64 `json:"version"`
	SizeBytes int    `json:"size_bytes"`
}

func (h *Handler) list(r *http.Request) (any, error) {
	ctx, form := r.Context(), r.URL.Query()
	limit, err := limitOf(form)
	if err != nil {
		return nil, err
	}
	s, ignored, err := selectorOf(r.URL.RawQuery)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "invalid_parameter", err.Error())
	}
	judge, offset := h.judge(), shown.ClockOffset(0)
	if hasDate := s.OlderThan.IsDate() || s.Since.IsDate() || s.ExpiresWithin.IsDate() || s.FailingFor.IsDate(); hasDate && r.Header.Get(timesHeader) != storeTimes {
		offset = shown.OffsetOfStore(ctx, h.guard.Store())
	}
	q := idem.Query{After: form.Get("after"), Expired: isSet(form, "expired"), OmitValues: !isSet(form, "values")}
	matcher := s.At(judge.Now(), offset)
	matcher.Named = form.Get("named")
	part, err := selector.Search(ctx, judge, q, matcher, limit)
	if err != nil {
		return nil, err
	}
	if isSet(form, "listed") && !s.ListsParts() {
		part.Found = slices.DeleteFunc(part.Found, func(f shown.Found) bool { return kind.Unlisted(f.BuiltinKind()) })
	}
	if isSet(form, "packed") {
		return newPackedPage(part)
	}
	p := page{Records: []item{}, Next: url.QueryEscape(part.Next), Seen: part.Seen, Kinds: part.Kinds, Ignored: ignored}
	for _, found := range part.Found {
		i, err := newItem(found, isSet(form, "stored"))
		if err != nil {
			return nil, err
		}
		p.Records = append(p.Records, i)
	}
	return p, nil
}

// selectorOf returns the selector of a list, and the parameters that have no effect. An empty condition would widen the selection, so
// it is an error. The exceptions are prefix, which Client sends even if it is empty, and id, kind
// and state, which the API reports as ignored.
func selectorOf(query string) (s selector.Selector, ignored []string, err error) {
	form, err := url.ParseQuery(query) // URL.Query would drop a malformed condition
	if err != nil {
		return s, nil, fmt.Errorf("the query is malformed: %w", err)
	}
	ignored = []string{}
	for _, name := range slices.Sorted(maps.Keys(form)) {
		isCondition := slices.ContainsFunc(s.All(), func(c selector.Condition) bool { return c.Name == name })
		switch {
		case slices.Contains([]string{"after", "limit", "expired", "values", "stored", "listed", "named", "packed"}, name):
		case isCondition && strings.Join(form[name], "") != "":
		case isCondition && !slices.Contains([]string{"prefix", "id", "kind", "state"}, name):
			return s, nil, fmt.Errorf("%s is empty: give it a value, or omit it", name)
		default:
			ignored = append(ignored, name)
		}
	}
	s, err = selector.Parse(form)
	return s, ignored, err
}

// limitOf returns how many things a page may list.
func limitOf(form url.Values) (int, error) {
	text := form.Get("limit")
	if text == "" {
		return pageRecords, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return 0, refuse(http.StatusBadRequest, "invalid_parameter", "limit must be a positive integer")
	}
	return min(n, pageRecords), nil
}

func isSet(form url.Values, name string) bool {
	on, _ := strconv.ParseBool(form.Get(name)) //nolint:errcheck // then it is not set
	return on
}

func newItem(f shown.Found, stored bool) (item, error) {
	i := item{Record: Internal.NewRecord(&f), GraceUntil: Time(f.GraceUntil), NextCall: optional(string(f.Action()))}
	if f.Damage != nil {
		problem, _ := problemOf(f.Damage)
		i.Problem = &problem
		return i, nil
	}
	var err error
	if stored {
		i.Stored, err = idem.MarshalRecord(f.Record)
	}
	return i, err
}

func (h *Handler) judge() shown.Judge { return shown.NewJudge(h.guard.Store()) }

func (h *Handler) get(r *http.Request) (any, error) {
	form := r.URL.Query()
	key, err := idem.ParseKey(form.Get("key"))
	if err != nil {
		return nil, err
	}
	a := h.getRecord(r, key)
	if a.err != nil {
		return nil, a.err
	}
	return newItem(*a.found, isSet(form, "stored"))
}

// put stores a record: over the given version, or as a new one.
func (h *Handler) put(r *http.Request) (any, error) {
	key, err := idem.ParseKey(r.URL.Query().Get("key"))
	if err != nil {
		return nil, err
	}
	var body struct {
		Stored []byte `json:"stored"`
	}
	if err := bodyOf(r, &body); err != nil {
		return nil, err
	}
	c := recordCall{op: opCreate, key: key, stored: body.Stored}
	if r.URL.Query().Has("version") {
		c.op = opSwap
		if c.version, err = versionOf(r); err != nil {
			return nil, err
		}
	}
	a := h.putRecord(r, &c)
	if a.found != nil {
		if current, err := newItem(*a.found, true); err == nil {
			return current, a.err
		}
	}
	return a.written, a.err
}

// versionOf returns the version that a write is to replace.
func versionOf(r *http.Request) (uint64, error) {
	version, err := strconv.ParseUint(r.URL.Query().Get("version"), 10, 64)
	if err != nil {
		return 0, refuse(http.StatusBadRequest, "invalid_parameter", "version is required: the key may have been reused")
	}
	return version, nil
}

func (h *Handler) remove(r *http.Request) (any, error) {
	key, err := idem.ParseKey(r.URL.Query().Get("key"))
	if err != nil {
		return nil, err
	}
	version, err := versionOf(r)
	if err != nil {
		return nil, err
	}
	return struct{}{}, h.makeCall(r, &recordCall{op: opDelete, key: key, version: version}).err
}

// settlement is what somebody has found out about an interrupted attempt.
type settlement struct {
	Verdict   string          `json:"verdict"` // "completed", "failed" or "released"
	Value     json.RawMessage `json:"value"`   // that repeats get, as JSON; absent if it is not known
	Status    int             `json:"status"`  // of a response, whose body is Value
	Error     string          `json:"error"`   // of a failure
	Reason    string          `json:"reason"`  // how it is known
	Retention float64         `json:"retention_seconds"`
}

func (h *Handler) settle(r *http.Request) (any, error) {
	ctx := r.Context()
	key, err := idem.ParseKey(r.URL.Query().Get("key"))
	if err != nil {
		return nil, err
	}
	var s settlement
	if err := bodyOf(r, &s); err != nil {
		return nil, err
	}
	s.Verdict, _ = human.MatchWord(s.Verdict, "completed", "failed", "released")
	if s.Verdict != "completed" && s.Verdict != "released" && (s.Verdict != "failed" || s.Error == "") {
		return nil, refuse(http.StatusBadRequest, "invalid_input", `verdict must be "completed", "failed" with an error, or "released"`)
	}
	rec, err := h.guard.Store().Get(ctx, key)
	if err != nil {
		return nil, fmt.Errorf("settle %q: %w", key.String(), err)
	}
	resolution := resolve.Resolution{
		Outcome: resolve.Outcome(s.Verdict), Value: s.Value, Raw: s.Value != nil, Status: s.Status, Message: s.Error, Reason: s.Reason,
		Retention: time.Duration(s.Retention * float64(time.Second)),
		Warn:      func(key idem.Key, err error) { h.log.WarnContext(ctx, "idem admin", "key", key, "error", err) },
	}
	if resolution.Outcome != resolve.Released {
		resolution.Retention = cmp.Or(resolution.Retention, h.guard.Policy().Retention)
	}
	if output := ""; rec.BuiltinKind() == kind.Run && json.Unmarshal(s.Value, &output) == nil {
		resolution.Value, resolution.Raw = []byte(output), false
	}
	rec, err = resolution.Apply(ctx, h.guard.Store(), &rec)
	if err != nil || rec.Version == 0 {
		return struct{}{}, err
	}
	return newItem(h.judge().Look(ctx, rec, nil), false)
}

func (h *Handler) discard(r *http.Request) (any, error) {
	key, err := idem.ParseKey(r.URL.Query().Get("key"))
	if err != nil {
		return nil, err
	}
	s, ok := h.guard.Store().(interface {
		Discard(context.Context, idem.Key) error
	})
	if !ok {
		return nil, errUnsupported
	}
	return struct{}{}, s.Discard(r.Context(), key)
}

func (h *Handler) expire(r *http.Request) (any, error) {
	limit, err := strconv.Atoi(r.URL.Query().Get("limit"))
	if err != nil || limit < 0 {
		return nil, refuse(http.StatusBadRequest, "invalid_parameter", "limit must specify the maximum number of records to remove")
	}
	removed, err := h.guard.Store().Expire(r.Context(), limit)
	return struct {
		Removed int `json:"removed"`
	}{removed}, err
}
