package ui

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/kinds"
	"github.com/idembolt/idem/outbox"
)

// changedEvent returns the event that an action is about. One that waits can only be dropped, and
// only if it is readable: the relay parks the others.
func (h *Handler) changedEvent(r *http.Request, action string) (*outboxEvent, error) {
	if !h.config.AllowWrites {
		return nil, errReadOnly
	}
	e, err := h.findEvent(r, false)
	if err == nil && !e.Parked && (action != "drop" || e.ID == nil) {
		err = &problem{status: http.StatusConflict, title: "Not parked", look: e.To("event", e.OutboxEvent), text: "The relay will publish or park this event automatically."}
	}
	return e, err
}

func (h *Handler) retryForm(r *http.Request) (answer, error) {
	return h.confirmEvent(r, confirmation{
		Action: "retry", Button: "Publish it",
		Says: []string{"The event moves to the end of the outbox and is published with the same id."},
	})
}

func (h *Handler) dropForm(r *http.Request) (answer, error) {
	return h.confirmEvent(r, confirmation{
		Action: "drop", Button: "Drop it", Danger: true, Says: []string{"The event is deleted permanently and will never be published."},
	})
}

func (h *Handler) confirmEvent(r *http.Request, c confirmation) (answer, error) {
	e, err := h.changedEvent(r, c.Action)
	if err != nil {
		return answer{}, err
	}
	c.About, c.Back = e.Name(), e.To("event", e.OutboxEvent)
	c.Fields = [][2]string{{"bucket", e.Bucket}, {"number", strconv.FormatUint(e.Number, 10)}}
	if e.Parked {
		c.Fields = append(c.Fields, [2]string{"id", *e.ID})
	} else {
		c.Says = []string{
			"The event is deleted permanently, and the later events of its aggregate are published without it.",
			"An attempt that has already begun can still deliver it.",
		}
	}
	if e.Same > 1 {
		c.Says = append(c.Says, human.Count(e.Same)+" events have this id. This applies to all of them.")
	}
	return answer{page: "confirm", title: c.Button + "? " + visible(c.About), body: c}, nil
}

func (h *Handler) retry(r *http.Request) (answer, error) {
	return h.changeEvent(r, "retry", func(o admin.Outboxes, e *outboxEvent) (url.Values, error) {
		last, err := lastWaiting(r.Context(), o, e.Bucket)
		if err != nil {
			return nil, err
		}
		return url.Values{"retried": {*e.ID}, "behind": {strconv.FormatUint(last, 10)}}, o.RetryEvent(r.Context(), e.Bucket, *e.ID)
	})
}

func (h *Handler) drop(r *http.Request) (answer, error) {
	return h.changeEvent(r, "drop", func(o admin.Outboxes, e *outboxEvent) (url.Values, error) {
		done := url.Values{"done": {"drop"}}
		if e.Parked {
			return done, o.DropEvent(r.Context(), e.Bucket, *e.ID)
		}
		return done, o.DropWaitingEvent(r.Context(), e.Bucket, *e.ID, e.Number)
	})
}

// changeEvent makes a change, unless the event was parked again since the person has looked at it.
// The change returns the parameters with which the list then reports it.
func (h *Handler) changeEvent(r *http.Request, what string, change func(admin.Outboxes, *outboxEvent) (url.Values, error)) (answer, error) {
	e, err := h.changedEvent(r, what)
	if err != nil {
		return answer{}, err
	}
	if r.PostFormValue("number") != strconv.FormatUint(e.Number, 10) {
		return answer{}, &problem{
			status: http.StatusConflict, title: "Changed concurrently", look: e.To("event", e.OutboxEvent),
			text: "This event was requeued and parked again since you loaded it. Nothing was changed.",
		}
	}
	o, err := h.outboxes()
	var done url.Values
	if err == nil {
		done, err = change(o, e)
	}
	h.tell(r, what, idem.Key{Scope: cmp.Or(e.Bucket, outbox.DefaultBucket), ID: *e.ID}, err)
	switch {
	case errors.Is(err, outbox.ErrInvalidEvent):
		return answer{}, &problem{status: http.StatusConflict, title: "Not an event", look: e.To("event", e.OutboxEvent), text: "These bytes cannot be published. They can only be dropped."}
	case errors.Is(err, outbox.ErrNotParked), errors.Is(err, outbox.ErrNotWaiting):
		return answer{}, e.gone()
	case err != nil:
		return answer{}, err
	}
	return answer{goTo: e.List(e.Parked) + "&" + done.Encode()}, nil
}

func (h *Handler) retryAllForm(r *http.Request) (answer, error) {
	if !h.config.AllowWrites {
		return answer{}, errReadOnly
	}
	l := eventLink{Bucket: r.FormValue("bucket")}
	return answer{page: "confirm", title: "Publish all parked events?", body: confirmation{
		About: "All parked events", Back: l.List(true), Action: "retry-all", Button: "Publish them", Fields: [][2]string{{"bucket", l.Bucket}},
		Says: []string{"They move to the end of the outbox, in commit order, and are published with the same ids."},
	}}, nil
}

// retryAllTime is how long one request puts events back. What is left then is on the page that follows.
const retryAllTime = 20 * time.Second

// retryAll puts back what is parked now. What fails again meanwhile stays.
func (h *Handler) retryAll(r *http.Request) (answer, error) {
	if !h.config.AllowWrites {
		return answer{}, errReadOnly
	}
	o, err := h.outboxes()
	if err != nil {
		return answer{}, err
	}
	bucket := r.PostFormValue("bucket")
	ids, err := h.parkedIDs(r.Context(), o, bucket)
	if err != nil {
		return answer{}, err
	}
	began := time.Now()
	for _, id := range ids {
		if time.Since(began) > retryAllTime {
			break
		}
		err := o.RetryEvent(r.Context(), bucket, id)
		if errors.Is(err, outbox.ErrNotParked) || errors.Is(err, outbox.ErrInvalidEvent) {
			continue
		}
		h.tell(r, "retry", idem.Key{Scope: cmp.Or(bucket, outbox.DefaultBucket), ID: id}, err)
		if err != nil {
			return answer{}, err
		}
	}
	return answer{goTo: eventLink{Bucket: bucket}.List(true) + "&done=retry-all"}, nil
}

// parkedIDs returns the ids of the events that are parked now, in commit order.
func (h *Handler) parkedIDs(ctx context.Context, o admin.Outboxes, bucket string) ([]string, error) {
	var plan kinds.RequeuePlan
	began := idem.StoreNow(h.guard.Store())
	q := admin.OutboxQuery{Bucket: bucket, Parked: true}
	for more := true; more; more = q.After != "" {
		p, err := o.OutboxEvents(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, e := range p.Events {
			plan.Add(e)
		}
		q.After = p.Next
	}
	return plan.IDs(began, idem.StoreNow(h.guard.Store())), nil
}
