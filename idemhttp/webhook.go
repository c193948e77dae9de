package idemhttp

import (
	"net/http"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
)

// Webhook records only success. Any other response releases the key, so a redelivery reaches the handler and a request
// with a bad signature does not occupy the id of a real event. Such a response with a status below 400 is logged, at a
// limited rate, because its handler has probably done the work.
//
// Events are kept for 35 days, because senders redeliver for up to 30. A retention that Policy or the
// guard chooses replaces that, but the unchanged retention of a preset does not.
//
// accepted reports whether a response is a success; nil accepts any 2xx. It receives the decompressed body, which it
// must not change or keep, and may be called concurrently.
//
// The outcome is unknown, and the policy applies, after a panic, a broken response, a failure after HandlerTimeout, a
// 408 or 504 that FreeOn does not release, or a 2xx whose body exceeds MaxResponse and so cannot be passed to accepted.
//
// A duplicate waits up to MaxWait for a running attempt, even if its sender disconnects, and runs if that attempt
// fails. It is compared only with a finished record. A completed key without a stored response gets an empty 200.
// An event that was imported as a failure reaches the handler. A failure that was stored without
// this option is replayed until it is purged or expires.
//
// A redelivery may have another Content-Type, but gets 422 for another host or query: see
// IgnoreFields and KeyFields. Top-level fields, the host and the whole query that the options
// exclude are also excluded for records that were stored under other options. Excluding a nested
// field or one query parameter can give redeliveries of earlier events 422.
//
// A later Webhook replaces accepted.
func Webhook(accepted func(status int, body []byte) bool) Option {
	return func(c *config) { c.webhook, c.accepted = true, accepted }
}

// webhookMeaning is meaning under Webhook. Until the handler returns it is an estimate from the status.
func (x *exchange) webhookMeaning() idem.Outcome {
	rec := x.rec
	success := rec.status/100 == 2
	if x.m.accepted != nil && x.returned {
		body, err := decompress(rec.body.Bytes(), codingsOf(rec.written), int64(x.m.maxResponse))
		if err == nil && !rec.over && !rec.isCut() {
			success = x.m.accepted(rec.status, body)
		} else if success {
			return idem.OutcomeUnknown
		}
	}
	switch {
	case rec.hijacked:
		return idem.OutcomeUnknown
	case success:
		return 0
	case rec.timeUp() != nil, givesUp(rec.status) && rec.status != http.StatusServiceUnavailable && !x.frees():
		return idem.OutcomeUnknown
	}
	return idem.OutcomeNothing
}

// importedFailure reports whether the previous system rejected an event. Replaying that would lose the event.
func (m *middleware) importedFailure(rec idem.Record) bool {
	switch status := note.Status(rec.Note); {
	case rec.Note != note.Imported(status): // resolved or reconciled since
		return false
	case status == http.StatusRequestTimeout, status == http.StatusGatewayTimeout, m.cannotJudge(&rec): // the outcome is unknown
		return false
	case status >= 400:
		return m.accepted == nil || !m.accepted(status, rec.Value)
	case status != 0 && rec.Value != nil && m.accepted != nil && !m.accepted(status, rec.Value): // such as 200 with "fail"
		return true
	}
	return rec.State == idem.Failed
}

// cannotJudge reports whether accepted would need the body of an imported response that an operator
// has erased. Such an event is neither acknowledged nor run again.
func (m *middleware) cannotJudge(rec *idem.Record) bool {
	return m.accepted != nil && rec.Imported() && rec.ValueOmitted > 1 && note.Status(rec.Note) != 0
}

// acknowledge answers a completed event that has no stored response. An error would make its sender retry for days.
func (x *exchange) acknowledge() Status {
	x.replayHeader(&Response{Status: http.StatusOK}, nil, 0)
	return StatusReplayed
}
