package admin

import (
	"net/http"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// A request with timesHeader set to storeTimes gets store times instead of dates. Client sends it, because it is a store.
const (
	timesHeader = "Idem-Times"
	storeTimes  = "store"
)

// withDates returns an answer with its store times converted to wall-clock dates. Every answer that holds a time needs a case.
func (h *Handler) withDates(r *http.Request, answer any) any {
	if r.Header.Get(timesHeader) == storeTimes {
		return answer
	}
	offset := func() shown.ClockOffset { return shown.OffsetOfStore(r.Context(), h.guard.Store()) }
	switch v := answer.(type) {
	case item:
		v.convert(offset())
	case page:
		o := offset()
		for i := range v.Records {
			v.Records[i].convert(o)
		}
	case Attempts:
		return v.converted(offset())
	case *summary.Summary:
		offset().Convert(v.Times()...)
	case []OutboxStats:
		o := offset()
		for i := range v {
			o.Convert(v[i].OldestCreatedAt, v[i].FailingSince)
		}
	case OutboxPage:
		o := offset()
		for i := range v.Events {
			o.Convert(v.Events[i].CreatedAt, v.Events[i].FailingSince, v.Events[i].ParkedAt)
		}
	case []idem.HourCounts:
		return offset().History(v)
	case about:
		v.BoltInfo = shown.OffsetOf(&v.BoltInfo).Info(v.BoltInfo)
		return v
	}
	return answer
}

func (i *item) convert(o shown.ClockOffset) {
	i.Record.convert(o)
	o.ConvertText(i.GraceUntil)
}

func (r *Record) convert(o shown.ClockOffset) {
	o.ConvertText(r.CreatedAt, r.StartedAt, r.UpdatedAt, r.LeaseUntil, r.ExpiresAt, r.LastReplayAt)
	if h := r.Failures; h != nil {
		o.ConvertText(h.Since, h.LastAt, h.RetryAt)
	}
}

func (a Attempts) converted(o shown.ClockOffset) Attempts {
	for i := range a.List {
		a.List[i].convert(o)
	}
	if a.Interrupted != nil {
		survey := *a.Interrupted // other requests share it
		o.Convert((*summary.Attempts)(&survey).Times()...)
		a.Interrupted = &survey
	}
	return a
}
