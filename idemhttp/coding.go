package idemhttp

import (
	"bufio"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// codingsOf returns the content codings of a response in the order in which they were
// applied, in lower case.
func codingsOf(h http.Header) []string {
	var codings []string
	for _, line := range h["Content-Encoding"] {
		for name := range strings.SplitSeq(line, ",") {
			if name = strings.ToLower(strings.TrimSpace(name)); name != "" && name != "identity" {
				codings = append(codings, name)
			}
		}
	}
	return codings
}

// acceptsCodings reports whether a request asks for all of the codings. One without
// Accept-Encoding asks for none: RFC 9110 lets it have any, but most clients that do
// not send it cannot read any.
func acceptsCodings(h http.Header, codings []string) bool {
	return !slices.ContainsFunc(codings, func(coding string) bool { return !acceptsCoding(h, coding) })
}

func acceptsCoding(h http.Header, coding string) bool {
	others := false
	for _, line := range h["Accept-Encoding"] {
		for choice := range strings.SplitSeq(line, ",") {
			name, params, _ := strings.Cut(choice, ";")
			switch name = strings.ToLower(strings.TrimSpace(name)); {
			case name == coding, name == "x-gzip" && coding == "gzip", name == "gzip" && coding == "x-gzip":
				return hasWeight(params)
			case name == "*":
				others = hasWeight(params)
			}
		}
	}
	return others
}

// hasWeight reports whether the parameters of a choice do not rule it out by q=0.
func hasWeight(params string) bool {
	for param := range strings.SplitSeq(params, ";") {
		name, value, _ := strings.Cut(param, "=")
		if strings.EqualFold(strings.TrimSpace(name), "q") {
			q, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			return err == nil && q > 0
		}
	}
	return true
}

// decode copies what write writes to w, without its coding. It returns an error if the
// coding is not known here or the content is not in it.
func decode(w io.Writer, coding string, write func(io.Writer) error) (err error) {
	from, to := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		to.CloseWithError(write(to)) // nil is the end of the content
	}()
	defer func() { <-done }()
	defer from.Close()
	var content io.Reader
	switch coding {
	case "gzip", "x-gzip":
		content, err = gzip.NewReader(from)
	case "deflate":
		content, err = newDeflateReader(from)
	default:
		return fmt.Errorf("content coding %q is not known", coding)
	}
	if err != nil {
		return err
	}
	_, err = io.Copy(w, content)
	return err
}

// newDeflateReader reads the coding as RFC 9110 has it, in the zlib format, and without
// that, as many servers send it.
func newDeflateReader(r io.Reader) (io.Reader, error) {
	b := bufio.NewReader(r)
	head, err := b.Peek(2)
	if err != nil {
		return nil, err
	}
	if head[0]&0x0f == 8 && binary.BigEndian.Uint16(head)%31 == 0 { // RFC 1950
		return zlib.NewReader(b)
	}
	return flate.NewReader(b), nil
}

// decodedHeader changes what is said of a body to what holds without its coding.
func decodedHeader(h http.Header) http.Header {
	h = h.Clone()
	for _, name := range []string{"Content-Encoding", "Content-Length", "Content-Digest", "Repr-Digest", "Digest", "Content-Md5", "Accept-Ranges"} {
		h.Del(name)
	}
	if tag := h.Get("Etag"); tag != "" && !strings.HasPrefix(tag, "W/") {
		h.Set("Etag", "W/"+tag) // the same content, not the same bytes
	}
	if !slices.ContainsFunc(h["Vary"], func(line string) bool { return strings.Contains(strings.ToLower(line), "accept-encoding") }) {
		h["Vary"] = append(h["Vary"], "Accept-Encoding")
	}
	return h
}
