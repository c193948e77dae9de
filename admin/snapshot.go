package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/stores/capability"
)

var errSnapshotRead = fmt.Errorf("%w: another client reads a snapshot now, which takes as much space as the store: try again later", idem.ErrBusy)

// readerTime is how long the reader of a snapshot may take to accept the next part of it.
const readerTime = 30 * time.Second

// snapshot sends a copy of the store, which is complete before the first byte: however slowly the client reads, the store
// goes on as without it.
func (h *Handler) snapshot(w http.ResponseWriter, r *http.Request) {
	if capability.Migrating(h.guard.Store()) {
		answer(w, nil, refuse(http.StatusNotImplemented, "unsupported", "a snapshot could miss records during a migration: use idemctl export"))
		return
	}
	s, ok := capability.As[capability.Snapshotter](h.guard.Store())
	if !ok {
		answer(w, nil, errUnsupported)
		return
	}
	if !h.config.trusted {
		answer(w, nil, refuse(http.StatusForbidden, "socket_only", "a snapshot contains the store's secret and is available only through the admin socket"))
		return
	}
	if !h.snapshots.TryLock() {
		answer(w, nil, errSnapshotRead)
		return
	}
	defer h.snapshots.Unlock()
	control := http.NewResponseController(w)
	_ = errors.Join(control.SetReadDeadline(time.Time{}), control.SetWriteDeadline(time.Time{})) // the client says how long it waits
	made, err := Internal.Snapshot(r.Context(), s, r.URL.Query().Get("scratch"))
	if err != nil {
		_ = control.SetWriteDeadline(time.Now().Add(callTime))
		answer(w, nil, err)
		return
	}
	defer made.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(made.Size, 10)) // by which the client notices that something is missing
	_, _ = io.Copy(&patientWriter{w, control}, made)
}

// Snapshot offers a spare directory, on the store's machine, only to a file or a service itself. A
// store that embeds one may have a Snapshot of its own. See idem.Internal.Snapshot.
func (door) Snapshot(ctx context.Context, s capability.Snapshotter, spare string) (*idem.Snapshot, error) {
	switch s := s.(type) {
	case *idem.BoltStore:
		return idem.Internal.Snapshot(ctx, s, spare)
	case *Client:
		return s.snapshot(ctx, spare)
	}
	return s.Snapshot(ctx)
}

// patientWriter gives each write its own time.
type patientWriter struct {
	io.Writer
	control *http.ResponseController
}

func (p *patientWriter) Write(b []byte) (int, error) {
	_ = p.control.SetWriteDeadline(time.Now().Add(readerTime))
	return p.Writer.Write(b)
}

// skipVersions makes all further versions higher than a number.
func (h *Handler) skipVersions(r *http.Request) (any, error) {
	above, err := strconv.ParseUint(r.URL.Query().Get("above"), 10, 64)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "invalid_parameter", "above must specify the version that new versions must exceed")
	}
	s, ok := h.guard.Store().(idem.VersionSkipper)
	if !ok {
		return nil, errUnsupported
	}
	return struct{}{}, s.SkipVersions(r.Context(), above)
}

// Snapshot returns a copy of the store at one moment. See idem.BoltStore.Snapshot. The service keeps it until it is read
// or closed. Meanwhile another Snapshot returns idem.ErrBusy.
func (c *Client) Snapshot(ctx context.Context) (*idem.Snapshot, error) {
	return c.snapshot(ctx, "")
}

func (c *Client) snapshot(ctx context.Context, spare string) (*idem.Snapshot, error) {
	resp, err := c.send(ctx, http.MethodGet, "v1/snapshot", url.Values{"scratch": {spare}}, nil)
	if err != nil {
		return nil, err
	}
	return &idem.Snapshot{ReadCloser: resp.Body, Size: resp.ContentLength}, nil
}

// SkipVersions makes every version that is given from now on higher than above. See idem.BoltStore.SkipVersions.
func (c *Client) SkipVersions(ctx context.Context, above uint64) error {
	return c.call(ctx, http.MethodPost, "v1/versions", url.Values{"above": {strconv.FormatUint(above, 10)}}, nil, &struct{}{})
}
