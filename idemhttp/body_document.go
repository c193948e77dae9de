package idemhttp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/protocol"
)

// loadedBody is a request body in memory.
type loadedBody struct {
	raw, plain []byte // before and after decompression
	// undecoded means that Content-Encoding could not be undone, and plain is raw. Outer middleware may have
	// decompressed the body and left the header.
	undecoded bool
	lenient   bool // see spooled
}

// parse returns the fields of the body.
func (b loadedBody) parse(boundary string) (*fields.Field, error) {
	if b.lenient {
		return protocol.ParseBodyLeniently(b.plain, boundary)
	}
	return protocol.ParseBody(b.plain, boundary)
}

// withDocument calls f with the fields of the body.
func (m *middleware) withDocument(ctx context.Context, h http.Header, body *spooled, f func(*fields.Field) error) error {
	return m.withLoaded(ctx, h, body, func(loaded loadedBody) error {
		parse := loaded.parse
		if body.naming != protocol.NamedByRFC7578 {
			parse = func(boundary string) (*fields.Field, error) { return body.naming.ParseBody(loaded.plain, boundary) }
		}
		doc, err := parse(contentOf(h).boundary)
		if err != nil {
			return err
		}
		return f(doc)
	})
}

// withLoaded calls f with the body in memory.
func (m *middleware) withLoaded(ctx context.Context, h http.Header, body *spooled, f func(loadedBody) error) error {
	codings := codingsOf(h)
	if body.file != nil || len(codings) > 0 {
		select {
		case m.loading <- struct{}{}:
			defer func() { <-m.loading }()
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", errSpool, ctx.Err())
		}
	}
	data, err := body.load()
	if err != nil {
		return err
	}
	plain, err := decompress(data, codings, m.maxBody)
	if errors.Is(err, errBodyTooLarge) {
		return err
	}
	if err != nil {
		plain = data
	}
	return f(loadedBody{raw: data, plain: plain, undecoded: err != nil, lenient: body.lenient})
}

// load returns the whole body.
func (s *spooled) load() ([]byte, error) {
	if s.file == nil {
		return s.memory, nil
	}
	data := make([]byte, s.size)
	if _, err := io.ReadFull(s.reader(), data); err != nil {
		return nil, fmt.Errorf("%w: %w", errSpool, err)
	}
	return data, nil
}

// decompress undoes at most one content coding. It returns errBodyTooLarge for more than limit bytes.
func decompress(data []byte, codings []string, limit int64) ([]byte, error) {
	switch {
	case len(codings) == 0 || len(data) == 0:
		return data, nil
	case len(codings) > 1:
		return nil, errors.New("the body has several content codings")
	}
	compressed := func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
	size := boundedCounter{limit: limit} // a first pass applies the limit before anything is allocated
	if err := decode(&size, codings[0], compressed); err != nil {
		return nil, err
	}
	plain := bytes.NewBuffer(make([]byte, 0, size.n+bytes.MinRead))
	err := decode(plain, codings[0], compressed)
	return plain.Bytes(), err
}

type boundedCounter struct{ n, limit int64 }

// Write implements io.Writer.
func (c *boundedCounter) Write(p []byte) (int, error) {
	if c.n += int64(len(p)); c.n > c.limit {
		return 0, errBodyTooLarge
	}
	return len(p), nil
}
