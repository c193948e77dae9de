package idemhttp

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/protocol"
	"github.com/idembolt/idem/internal/result"
)

// replay answers from a finished record.
func (x *exchange) replay(ctx context.Context, rec idem.Record) Status {
	x.w.Header().Set(HeaderExpires, x.expiry(&rec))
	if x.m.cannotJudge(&rec) {
		return x.reject(notKeptProblem(&Response{Status: note.Status(rec.Note), Length: rec.ValueOmitted}), StatusReplayed)
	}
	if rec.Imported() {
		rec.Value = importedResponse(&rec)
	}
	var stored Response
	switch {
	case len(rec.Value) == 0 && rec.State == idem.Failed:
		return x.problem(problemOf(protocol.RefuseFailed()), StatusReplayed)
	case len(rec.Value) == 0: // settled by hand, or too large with its headers
		return x.problem(notKeptProblem(nil), StatusReplayed)
	case stored.UnmarshalBinary(rec.Value) != nil:
		return x.problem(problemOf(protocol.RefuseUnreadable()), StatusReplayed)
	}
	body := bodyOf(rec.Key, stored.ChunkSet)
	if fromFirstRelease(&rec) {
		stored.completeFirst()
		body.Kind = rec.Key.Scope // it kept chunks in the scope of their key
	}
	switch {
	case stored.Omitted == InChunks:
		// That they are all there is looked at before: once the status is sent,
		// nothing but a broken connection tells the client that the body is not whole.
		whole, err := x.m.hasChunks(ctx, body, &stored)
		switch {
		case err != nil:
			return x.problem(problemOf(protocol.RefuseStore()), StatusIgnored)
		case !whole:
			return x.problem(notKeptProblem(&stored), StatusReplayed)
		}
		return x.replayBody(&stored, stored.Length, func(w io.Writer) error { return x.m.copyChunks(ctx, w, body, &stored) })
	case stored.Omitted != Kept:
		return x.problem(notKeptProblem(&stored), StatusReplayed)
	}
	return x.replayBody(&stored, int64(len(stored.Body)), func(w io.Writer) error {
		_, err := w.Write(stored.Body)
		return err
	})
}

// replayBody answers with a stored response whose body is what write writes.
func (x *exchange) replayBody(r *Response, length int64, write func(io.Writer) error) Status {
	h := r.Header
	if codings := codingsOf(h); length > 0 && !x.takes(r, codings) {
		if _, ranged := h["Content-Range"]; ranged || len(codings) != 1 || decode(io.Discard, codings[0], write) != nil {
			return x.problem(notAcceptableProblem(r), StatusReplayed)
		}
		h, length = decodedHeader(h), -1
		encoded := write
		write = func(w io.Writer) error { return decode(w, codings[0], encoded) }
	}
	x.replayHeader(r, h, length)
	switch err := write(x.w); {
	case errors.Is(err, errChunks):
		panic(http.ErrAbortHandler)
	case err != nil: // a client that is gone cannot be told
	}
	return StatusReplayed
}

// takes reports whether the request takes a response in these codings. One that was
// coded without being asked for is taken by who does not ask either.
func (x *exchange) takes(r *Response, codings []string) bool {
	_, asks := x.r.Header["Accept-Encoding"]
	return r.AsIs && !asks || acceptsCodings(x.r.Header, codings)
}

// replayHeader sends the header of a repeat. What stands on the writer was set around
// the middleware, for this request; lists go on from it.
func (x *exchange) replayHeader(r *Response, stored http.Header, length int64) {
	h := x.w.Header()
	for name, values := range stored {
		switch before := h[name]; {
		case name == "Content-Length" && (len(values) != 1 || values[0] != strconv.FormatInt(length, 10)):
		case len(before) > 0 && len(values) > 0 && (name == "Vary" || name == "Link" || slices.Contains(r.Added, name)):
			for _, value := range values {
				if !slices.Contains(before, value) {
					h[name] = append(h[name], value)
				}
			}
		default:
			h[name] = values
		}
	}
	values := [...]string{string(StatusReplayed), "true"} // two slices of one allocation
	h[HeaderStatus], h[HeaderReplayed] = values[:1:1], values[1:]
	x.w.WriteHeader(r.Status)
}

// errChunks is the error for a body that cannot be read whole.
var errChunks = errors.New("stored response is incomplete")

// hasChunks reports whether all chunks of a stored response are there.
func (m *middleware) hasChunks(ctx context.Context, body result.Chunks, r *Response) (bool, error) {
	n, err := body.Count(ctx, m.guard.Store())
	if errors.Is(err, idem.ErrCorrupt) || errors.Is(err, idem.ErrFormat) {
		return false, nil
	}
	return n == r.Chunks, err
}

// copyChunks writes the body to w. Its error matches errChunks unless it is w's.
func (m *middleware) copyChunks(ctx context.Context, w io.Writer, body result.Chunks, r *Response) error {
	sum, left := sha256.New(), r.Length
	for chunk, err := range body.Read(ctx, m.guard.Store()) {
		if err != nil {
			return fmt.Errorf("%w: %w", errChunks, err)
		}
		sum.Write(chunk)
		left -= int64(len(chunk))
		if left < 0 || left == 0 && [32]byte(sum.Sum(nil)) != r.SHA256 {
			return fmt.Errorf("%w: its hash does not match", errChunks)
		}
		if _, err := w.Write(chunk); err != nil {
			return err
		}
	}
	if left > 0 {
		return fmt.Errorf("%w: %d bytes are missing", errChunks, left)
	}
	return nil
}
