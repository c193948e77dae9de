package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/inspect/dump"
)

const bucketsWithheld = "this admin API does not serve buckets: use the admin socket on the service's host, or set admin.Config.ServeBuckets"

var errBucketsWithheld = refuse(http.StatusForbidden, "socket_only", bucketsWithheld)

// visible returns the part of the store's inventory that callers may see.
func (h *Handler) visible(ctx context.Context) (transfer.Inventory, error) {
	has, err := dump.Files{Store: h.guard.Store()}.Inventory(ctx)
	if !h.config.ServeBuckets {
		has.Buckets, has.Withheld = nil, len(has.Buckets) > 0
	}
	return has, err
}

// inventory omits buckets only for a client that accepts a partial answer. Any other client would conclude that the store has
// none, and take an incomplete export for a complete one.
func (h *Handler) inventory(r *http.Request) (any, error) {
	has, err := h.visible(r.Context())
	if has.Withheld && !isSet(r.URL.Query(), "partial") {
		return nil, refuse(http.StatusNotImplemented, "unsupported", bucketsWithheld)
	}
	return has, err
}

// merge has a separate body limit, because an entry can be larger than any record.
func (h *Handler) merge(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, transfer.MaxJSON)
	found, err := h.logged(r, func(r *http.Request) (any, error) {
		var b transfer.Batch
		if err := bodyOf(r, &b); err != nil {
			return nil, err
		}
		if !h.config.ServeBuckets && !b.OnlyLost() { // even a dry run confirms a guessed value
			return nil, errBucketsWithheld
		}
		ctx, cancel := context.WithTimeout(r.Context(), callTime)
		defer cancel()
		return dump.Files{Store: h.guard.Store()}.Merge(ctx, b)
	})
	answer(w, found, err)
}

// dumpLine is a line of a dump. The last one has End.
type dumpLine struct {
	transfer.Frame
	End   bool   `json:"end,omitempty"`
	Error *Error `json:"error,omitempty"`
}

func (h *Handler) dump(w http.ResponseWriter, r *http.Request) {
	if has, err := h.visible(r.Context()); err == nil && has.Withheld { // an error recurs below, in the last line
		answer(w, nil, errBucketsWithheld)
		return
	}
	if !h.snapshots.TryLock() {
		answer(w, nil, errSnapshotRead)
		return
	}
	control := http.NewResponseController(w)
	_ = errors.Join(control.SetReadDeadline(time.Time{}), control.SetWriteDeadline(time.Time{}))
	w.Header().Set("Content-Type", "application/x-ndjson")
	lines, last := json.NewEncoder(&patientWriter{w, control}), dumpLine{End: true}
	err := func() error {
		defer h.snapshots.Unlock() // before the client sees the end
		return dump.Read(r.Context(), h.guard.Store(), func() {}, func(f transfer.Frame) error {
			if f.Record == nil && !h.config.ServeBuckets { // the store got its first bucket after the check above
				return errBucketsWithheld
			}
			return lines.Encode(f)
		})
	}()
	if err != nil {
		problem, _ := problemOf(err)
		last.Error = &problem
	}
	_ = lines.Encode(last)
}

// Transfer returns the buckets and lost ranges of a store.
func (door) Transfer(s idem.Store) transfer.Store {
	if c, ok := s.(*Client); ok {
		return c.view()
	}
	return dump.Files{Store: s}
}

// Inventory implements transfer.Store.
func (s serviceView) Inventory(ctx context.Context) (has transfer.Inventory, err error) {
	err = s.client.call(ctx, http.MethodGet, "v1/transfer", url.Values{"partial": {"true"}}, nil, &has)
	return has, err
}

// Merge implements transfer.Store.
func (s serviceView) Merge(ctx context.Context, b transfer.Batch) (found []transfer.Found, err error) {
	err = s.client.call(ctx, http.MethodPost, "v1/transfer", nil, b, &found)
	if err == nil && len(found) != len(b.Entries) {
		err = errors.New("the service did not report on every entry")
	}
	return found, err
}

// Dump is dump.Read for the store of a service.
func (door) Dump(ctx context.Context, c *Client, each func(transfer.Frame) error) error {
	resp, err := c.send(ctx, http.MethodGet, "v1/transfer/dump", nil, nil)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	for lines := json.NewDecoder(resp.Body); ; {
		var l dumpLine
		switch err := lines.Decode(&l); {
		case err != nil:
			return unreachable(ctx, err)
		case l.Error != nil:
			return l.Error
		case l.End:
			return nil
		}
		if err := each(l.Frame); err != nil {
			return err
		}
	}
}
