package idemhttp

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
)

var errBodyConsumed = errors.New("outer middleware or the scope function consumed the request body: " +
	"restore Request.Body after reading it, or read it inside the idempotency middleware")

// readBody spools the request body. If other code has already read it, the remainder does not
// identify the request: the parsed form takes its place, and without one the body is marked as consumed.
func (m *middleware) readBody(r *http.Request) (*spooled, error) {
	body, err := spool(r, m.bodyMemory, m.maxBody, m.spoolDir)
	closed := errors.Is(err, http.ErrBodyReadAfterClose)
	if closed {
		body, err = &spooled{}, nil
	}
	if err != nil {
		return nil, err
	}
	body.parsed, err = parsedForm(r, body)
	if errors.Is(err, errSpool) {
		body.close()
		return nil, err
	}
	body.consumed = err != nil || body.parsed == nil && (closed || isRemainder(r, body)) && !isEmptyMultipart(r)
	return body, nil
}

func isConsumedPart(p idem.Part) bool { return p.Name == consumedPart }

// rejectConsumed implements rules.Call.Admit for a request whose body cannot be compared. Its
// record would answer any other body, so it gets none. An existing record still answers it.
func rejectConsumed(context.Context) error { return &rules.Refusal{Err: errBodyConsumed} }

// isEmptyMultipart reports whether other code has parsed a multipart form that has no fields.
// Request.MultipartReader leaves an empty form too, but ParseMultipartForm then fails.
func isEmptyMultipart(r *http.Request) bool {
	form := r.MultipartForm
	return form != nil && len(form.Value)+len(form.File) == 0 && r.Form != nil && r.ParseMultipartForm(0) == nil
}

// compared returns the body by which duplicates are compared.
func (s *spooled) compared() *spooled {
	if s.parsed == nil {
		return s
	}
	return &spooled{memory: s.parsed, size: int64(len(s.parsed)), lenient: s.lenient}
}

// isRemainder reports whether body is known to be less than the client sent.
// Without a Content-Length, a consumed body cannot be distinguished from an empty one.
func isRemainder(r *http.Request, body *spooled) bool {
	if body.size >= r.ContentLength {
		return false
	}
	// Middleware that decompresses or rewrites a body often leaves ContentLength unchanged,
	// so a replaced body may be short and still complete.
	return body.isBlank() || body.file == nil && contentOf(r.Header).form == asJSON && !json.Valid(body.memory)
}

// mayBeRemainder reports whether a body that is not known to be a remainder could still have lost a field to other code.
func mayBeRemainder(r *http.Request, body *spooled) bool {
	switch {
	case body.parsed != nil:
		return false
	case r.ContentLength < 0:
		return body.isBlank() && r.Header.Get("Content-Type") != ""
	}
	return body.size < r.ContentLength && contentOf(r.Header).form == asFields // the end of a form is a valid form
}

// isBlank reports whether the body has only white space, which decoders leave unread.
func (s *spooled) isBlank() bool { return s.file == nil && len(bytes.TrimSpace(s.memory)) == 0 }

// parsedForm encodes the form that net/http parsed from the body. It returns nil if there is
// none, or if the body was restored afterwards. Stored fingerprints depend on this encoding.
func parsedForm(r *http.Request, body *spooled) ([]byte, error) {
	if form := r.MultipartForm; form != nil && len(form.Value)+len(form.File) > 0 {
		// The parser stops at the closing delimiter, so an epilogue may remain.
		boundary := contentOf(r.Header).boundary
		head, err := io.ReadAll(io.LimitReader(body.reader(), 4<<10))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errSpool, err)
		}
		if bytes.Contains(head, []byte("--"+boundary)) {
			return nil, nil
		}
		return encodeMultipart(form, boundary)
	}
	if len(r.PostForm) > 0 && body.size == 0 {
		return []byte(r.PostForm.Encode()), nil
	}
	return nil, nil
}

// encodeMultipart writes the fields and then the files, each sorted by name.
func encodeMultipart(form *multipart.Form, boundary string) ([]byte, error) {
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	err := w.SetBoundary(boundary)
	for _, name := range slices.Sorted(maps.Keys(form.Value)) {
		for _, value := range form.Value[name] {
			err = errors.Join(err, w.WriteField(name, value))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(form.File)) {
		for _, file := range form.File[name] {
			err = errors.Join(err, writeFileDigest(w, file))
		}
	}
	if err = errors.Join(err, w.Close()); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

// writeFileDigest writes a file's headers and its SHA-256, so that uploads are not copied into memory.
func writeFileDigest(w *multipart.Writer, file *multipart.FileHeader) error {
	f, err := file.Open()
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return err
	}
	part, err := w.CreatePart(file.Header)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(part, "%x", sum.Sum(nil))
	return err
}
