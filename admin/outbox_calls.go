package admin

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
)

// ofOutboxes makes a call of one on the outboxes of the store.
func (h *Handler) ofOutboxes(f func(*http.Request, Outboxes) (any, error)) call {
	return func(r *http.Request) (any, error) {
		o, ok := Internal.OutboxesOf(h.guard.Store())
		if !ok {
			return nil, errUnsupported
		}
		return f(r, o)
	}
}

func outboxStats(r *http.Request, o Outboxes) (any, error) {
	return o.OutboxStats(r.Context(), r.URL.Query()["bucket"]...)
}

func outboxEvents(r *http.Request, o Outboxes) (any, error) {
	form := r.URL.Query()
	limit, err := limitOf(form)
	if err != nil {
		return nil, err
	}
	return o.OutboxEvents(r.Context(), OutboxQuery{
		Bucket: form.Get("bucket"), Parked: isSet(form, "parked"), ID: form.Get("id"), After: form.Get("after"), Limit: limit, Payloads: isSet(form, "payloads"),
	})
}

func retryEvent(r *http.Request, o Outboxes) (any, error) {
	return struct{}{}, o.RetryEvent(r.Context(), r.URL.Query().Get("bucket"), r.URL.Query().Get("id"))
}

func dropEvent(r *http.Request, o Outboxes) (any, error) {
	return struct{}{}, o.DropEvent(r.Context(), r.URL.Query().Get("bucket"), r.URL.Query().Get("id"))
}

func dropWaitingEvent(r *http.Request, o Outboxes) (any, error) {
	form := r.URL.Query()
	number, err := strconv.ParseUint(form.Get("number"), 10, 64)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "invalid_parameter", "number must be that of a waiting event, as v1/outbox lists it")
	}
	return struct{}{}, o.DropWaitingEvent(r.Context(), form.Get("bucket"), form.Get("id"), number)
}

var _ Outboxes = (*Client)(nil)

// OutboxStats implements Outboxes.
func (c *Client) OutboxStats(ctx context.Context, buckets ...string) (all []OutboxStats, err error) {
	err = c.call(ctx, http.MethodGet, "v1/outboxes", url.Values{"bucket": buckets}, nil, &all)
	return all, err
}

// OutboxEvents implements Outboxes.
func (c *Client) OutboxEvents(ctx context.Context, q OutboxQuery) (p OutboxPage, err error) {
	query := url.Values{
		"bucket": {q.Bucket}, "parked": {strconv.FormatBool(q.Parked)}, "id": {q.ID}, "after": {q.After}, "payloads": {strconv.FormatBool(q.Payloads)},
	}
	if q.Limit > 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	err = c.call(ctx, http.MethodGet, "v1/outbox", query, nil, &p)
	return p, err
}

// RetryEvent implements Outboxes. If the service goes in the middle of it, it is open whether the event was put back:
// calling it again is safe, and returns outbox.ErrNotParked then.
func (c *Client) RetryEvent(ctx context.Context, bucket, id string) error {
	return c.call(ctx, http.MethodPost, "v1/outbox/retry", url.Values{"bucket": {bucket}, "id": {id}}, nil, &struct{}{})
}

// DropEvent implements Outboxes. See RetryEvent.
func (c *Client) DropEvent(ctx context.Context, bucket, id string) error {
	return c.call(ctx, http.MethodPost, "v1/outbox/drop", url.Values{"bucket": {bucket}, "id": {id}}, nil, &struct{}{})
}

// DropWaitingEvent implements Outboxes. Calling it again is safe, because no other event gets the
// same number.
func (c *Client) DropWaitingEvent(ctx context.Context, bucket, id string, number uint64) error {
	query := url.Values{"bucket": {bucket}, "id": {id}, "number": {strconv.FormatUint(number, 10)}}
	return c.call(ctx, http.MethodPost, "v1/outbox/drop-waiting", query, nil, &struct{}{})
}
