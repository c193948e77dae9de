package idemhttp

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"mime/multipart"
	"net/http"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/protocol"
)

const (
	maxMultiparts     = 1000
	maxPartHeaderSize = 16 << 10
)

// errNotMultipart is returned for a body that readers could disagree about.
var errNotMultipart = errors.New("not a plain multipart body")

// appendMultipart makes a part of each form name of a multipart body, whatever the
// boundary between the parts: of the headers and the content of all parts with that
// name, in order, and one of the order of names if there are several. The body is read
// as a stream. It returns nil for what does not parse, or has text that a parser skips.
func appendMultipart(parts idem.Parts, body *spooled, boundary string) (idem.Parts, error) {
	held, order, err := readMultipart(body, boundary)
	switch {
	case errors.Is(err, errSpool):
		return nil, err
	case err != nil:
		return nil, nil
	}
	if len(held) > 1 {
		parts = append(parts, idem.Part{Name: "order of parts", Data: protocol.Pack(order)})
	}
	return appendNamed(parts, "part ", held), nil
}

// readMultipart returns what the parts of each name hold, in a packed form, and the
// names in the order of the parts. A part without a name is called by its number.
func readMultipart(body *spooled, boundary string) (held map[string][]byte, order []string, err error) {
	source := &spoolReader{reader: body.reader()}
	r := multipart.NewReader(source, boundary)
	held = make(map[string][]byte)
	for {
		p, err := r.NextRawPart() // as it is: NextPart would undo a transfer encoding
		switch {
		case err == io.EOF:
			return held, order, checkDelimiters(body, boundary, len(order))
		case source.err != nil:
			return nil, nil, fmt.Errorf("%w: %w", errSpool, source.err)
		case err != nil, len(order) == maxMultiparts,
			protocol.TooManyParameters(p, "Content-Disposition"), protocol.TooManyParameters(p, "Content-Type"):
			return nil, nil, errNotMultipart
		}
		name, _ := body.naming.Names(p)
		if name == "" {
			name = fmt.Sprintf("unnamed.%d", len(order)+1)
		}
		packed, err := packPart(held[name], p)
		if err != nil {
			return nil, nil, errors.Join(errNotMultipart, source.spoolError())
		}
		held[name], order = packed, append(order, name)
	}
}

// packPart adds a part to those of its name: its headers and a hash of its content. Of a
// multipart body within it the boundary does not count either.
func packPart(packed []byte, p *multipart.Part) ([]byte, error) {
	size := 0
	packed = binary.AppendUvarint(packed, uint64(len(p.Header)))
	boundary := ""
	for _, name := range sortedNames(http.Header(p.Header)) {
		values := p.Header[name]
		if name == "Content-Type" && len(values) == 1 {
			var c content
			if c = contentOf(http.Header{name: values}); c.form == asMultipart {
				boundary, values = c.boundary, []string{c.media}
			}
		}
		packed = append(appendText(packed, name), protocol.Pack(values)...)
		size += len(name)
		for _, value := range values {
			size += len(value)
		}
	}
	if size > maxPartHeaderSize {
		return nil, errNotMultipart
	}
	sum := newPiecesHash(boundary)
	if _, err := io.Copy(sum, p); err != nil {
		return nil, err
	}
	return sum.appendTo(packed), nil
}

// piecesHash hashes what is written to it in the pieces between the delimiters, so that
// these do not count but for their places. Without a boundary there is one piece.
type piecesHash struct {
	delimiter []byte
	held      []byte // may be the beginning of a delimiter
	piece     hash.Hash
	sums      hash.Hash // of the pieces
}

func newPiecesHash(boundary string) *piecesHash {
	h := &piecesHash{piece: sha256.New(), sums: sha256.New()}
	if boundary != "" {
		h.delimiter = []byte("--" + boundary)
	}
	return h
}

func (h *piecesHash) Write(p []byte) (int, error) {
	if h.delimiter == nil {
		return h.piece.Write(p)
	}
	rest := append(h.held, p...)
	for {
		before, after, found := bytes.Cut(rest, h.delimiter)
		if !found {
			break
		}
		h.piece.Write(before)
		h.endPiece()
		rest = after
	}
	keep := min(len(rest), len(h.delimiter)-1)
	h.piece.Write(rest[:len(rest)-keep])
	h.held = append(h.held[:0], rest[len(rest)-keep:]...)
	return len(p), nil
}

func (h *piecesHash) endPiece() {
	h.sums.Write(h.piece.Sum(nil))
	h.piece.Reset()
}

func (h *piecesHash) appendTo(b []byte) []byte {
	h.piece.Write(h.held)
	h.endPiece()
	return h.sums.Sum(b)
}

// checkDelimiters sees to it that the delimiters between which the parts were found are
// all there is: nothing before the first one, none in the middle that ends the body for
// this parser and not for another, nothing after the last one.
func checkDelimiters(body *spooled, boundary string, parts int) error {
	delimiter := []byte("--" + boundary)
	start, end := append(delimiter[:len(delimiter):len(delimiter)], "\r\n"...), []byte("\r\n--"+boundary+"--")
	w := &delimiterCounter{delimiter: delimiter, last: len(end) + 2}
	if _, err := io.Copy(w, body.reader()); err != nil {
		return fmt.Errorf("%w: %w", errSpool, err)
	}
	if w.count != parts+1 || !bytes.HasPrefix(w.first, start) || !bytes.HasSuffix(bytes.TrimSuffix(w.tail, []byte("\r\n")), end) {
		return errNotMultipart
	}
	return nil
}

// delimiterCounter counts the delimiters in what is written to it, and keeps how that
// begins and ends.
type delimiterCounter struct {
	delimiter []byte
	last      int // bytes to keep of the end
	first     []byte
	tail      []byte
	count     int
}

func (w *delimiterCounter) Write(p []byte) (int, error) {
	if room := len(w.delimiter) + 2 - len(w.first); room > 0 {
		w.first = append(w.first, p[:min(room, len(p))]...)
	}
	// What may be the beginning of a delimiter is looked at again with what follows.
	again := min(len(w.tail), len(w.delimiter)-1)
	seam := append(append([]byte(nil), w.tail[len(w.tail)-again:]...), p[:min(len(p), len(w.delimiter)-1)]...)
	w.count += bytes.Count(seam, w.delimiter) + bytes.Count(p, w.delimiter)
	w.tail = append(w.tail, p[max(0, len(p)-w.last):]...)
	w.tail = w.tail[max(0, len(w.tail)-w.last):]
	return len(p), nil
}

// spoolReader remembers the error of the spool, which a parser of the body does not
// tell from one of the body.
type spoolReader struct {
	reader io.Reader
	err    error
}

func (r *spoolReader) Read(p []byte) (int, error) {
	n, err := r.reader.Read(p)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

func (r *spoolReader) spoolError() error {
	if r.err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errSpool, r.err)
}
