package admin

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/idembolt/idem/internal/inspect/shown"
)

const (
	// laneRequests is how many requests one context has under way before its further calls wait and
	// travel together.
	laneRequests = 4
	// combinedBytes bounds the keys and records of calls that travel together. Reverse proxies often
	// reject a body above 1 MiB.
	combinedBytes = 512 << 10
)

// lanes combines the concurrent calls of a Client. Only calls with the same context share a request,
// so none gets the deadline of another, or the credentials that a transport finds in its context.
// The callers send the requests themselves.
type lanes struct {
	mu       sync.Mutex
	open     map[context.Context]*lane
	rejected atomic.Bool // the service, or what stands before it, does not accept POST /v1/calls
}

// lane has the calls of one context.
type lane struct {
	requests int // under way
	waiting  []*waitingCall
}

// waitingCall is a call whose caller waits for turn.
type waitingCall struct {
	recordCall
	// turn is closed when the caller is to send group or, if that is empty, when another has tried to send the call.
	turn   chan struct{}
	group  []*waitingCall // begins with this call
	answer *recordAnswer  // nil if the call must still be sent
}

// makeCall makes a call, alone or together with others.
func (c *Client) makeCall(ctx context.Context, call recordCall) recordAnswer {
	if c.lanes.rejected.Load() || len(call.stored) > combinedBytes/2 || !reflect.ValueOf(ctx).Comparable() {
		return c.sendAlone(ctx, &call)
	}
	w := &waitingCall{recordCall: call, turn: make(chan struct{})}
	c.lanes.enter(ctx, w)
	<-w.turn // the requests under way end with ctx
	if len(w.group) > 0 {
		defer c.lanes.leave(ctx)
	}
	if len(w.group) > 1 {
		c.sendTogether(ctx, w.group)
		for _, other := range w.group[1:] {
			close(other.turn)
		}
	}
	if w.answer == nil {
		return c.sendAlone(ctx, &w.recordCall)
	}
	return *w.answer
}

// enter queues a call, and gives it its turn if the lane has room for a request.
func (ls *lanes) enter(ctx context.Context, w *waitingCall) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.open[ctx]
	if l == nil {
		l = new(lane)
		ls.open[ctx] = l
	}
	l.waiting = append(l.waiting, w)
	if l.requests < laneRequests {
		l.requests++
		l.startGroup()
	}
}

// leave ends a request, and passes its place to the calls that wait.
func (ls *lanes) leave(ctx context.Context) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.open[ctx]
	if len(l.waiting) > 0 {
		l.startGroup()
	} else if l.requests--; l.requests == 0 {
		delete(ls.open, ctx)
	}
}

// startGroup has the first waiting caller send as many calls as fit in one request.
func (l *lane) startGroup() {
	n, size := 0, 0
	for _, w := range l.waiting[:min(len(l.waiting), maxCalls)] {
		if size += len(w.key.Scope) + len(w.key.ID) + len(w.stored); size > combinedBytes && n > 0 {
			break
		}
		n++
	}
	first := l.waiting[0]
	first.group, l.waiting = l.waiting[:n], l.waiting[n:]
	close(first.turn)
}

// sendTogether sets the answers of a group. It leaves out those of calls that are safe to send
// again: all after a rejection, and reads after any failure.
func (c *Client) sendTogether(ctx context.Context, group []*waitingCall) {
	err := c.exchange(ctx, group)
	for _, w := range group {
		if err != nil && w.answer == nil && w.op != opGet {
			w.answer = &recordAnswer{err: err}
		}
	}
}

// exchange sends a group and reads its answers. After an error, an unanswered call may have been made.
func (c *Client) exchange(ctx context.Context, group []*waitingCall) error {
	body := packedPage(binary.AppendUvarint(nil, uint64(len(group))))
	for _, w := range group {
		body.addCall(&w.recordCall)
	}
	resp, err := c.roundTrip(ctx, http.MethodPost, "v1/calls", nil, bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	switch {
	case resp.StatusCode >= http.StatusBadRequest && resp.StatusCode < http.StatusInternalServerError:
		c.lanes.rejected.Store(true) // as by middleware that allows only certain routes or methods
		return nil
	case resp.StatusCode != http.StatusOK:
		return c.failureOf(resp)
	}
	r := packedReader{Reader: bufio.NewReader(resp.Body)}
	for range group {
		i, a, err := r.answer()
		if err == nil && (i >= uint64(len(group)) || group[i].answer != nil) {
			err = errors.New("an answer belongs to no call")
		}
		if err != nil {
			return unreachable(ctx, err)
		}
		group[i].answer = &a
	}
	_, _ = r.ReadByte() // the connection is reused once the body has ended
	return nil
}

// sendAlone makes a call in a request of its own.
func (c *Client) sendAlone(ctx context.Context, call *recordCall) (a recordAnswer) {
	query := url.Values{"key": {call.key.String()}}
	if call.op == opSwap || call.op == opDelete {
		query.Set("version", strconv.FormatUint(call.version, 10))
	}
	switch call.op {
	case opGet:
		query.Set("stored", "true")
		var i item
		if a.err = c.call(ctx, http.MethodGet, "v1/record", query, nil, &i); a.err == nil {
			a.found = i.found()
		}
	case opDelete:
		a.err = c.call(ctx, http.MethodDelete, "v1/record", query, nil, &struct{}{})
	default:
		a.err = c.call(ctx, http.MethodPut, "v1/record", query, map[string][]byte{"stored": call.stored}, &a.written)
		if met, ok := errors.AsType[*conflictError](a.err); ok {
			a.found = met.record.found()
		}
	}
	return a
}

// found returns the record of an answer with its state.
func (i *item) found() *shown.Found {
	rec, damage := i.record()
	return &shown.Found{Record: rec, State: i.State, Damage: damage}
}
