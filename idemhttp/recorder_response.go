package idemhttp

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// response returns what the record holds, after the handler has returned. asked is the
// header of the request, which says what codings its client can read.
func (rec *recorder) response(asked http.Header) Response {
	rec.finalStatus()
	r := Response{Status: rec.status, Omitted: rec.omission()}
	if r.Omitted == Kept || r.Omitted == InChunks {
		r.Header, r.Added = rec.ownHeader(rec.isReplayed)
	} else {
		r.Header, r.Added = rec.ownHeader(rec.m.isKept)
	}
	if r.Omitted == Kept {
		r.Body = rec.body.Bytes()
	} else if r.Omitted != Hijacked {
		r.Length = rec.length
		if rec.sum != nil && rec.m.keep == Always {
			rec.sum.Sum(r.SHA256[:0])
		}
	}
	if r.Omitted == InChunks {
		r.Chunks, _ = rec.chunks.Finish()
		r.ChunkSet = rec.chunks.Version()
	}
	r.AsIs = !acceptsCodings(asked, codingsOf(rec.written))
	return r
}

// omission says where the body is, or why it is not kept.
func (rec *recorder) omission() Omission {
	switch {
	case rec.hijacked:
		return Hijacked
	case rec.m.keep == Never && !rec.over:
		return Withheld
	case rec.isCut():
		return CutShort
	case !rec.over:
		return Kept
	case rec.chunks != nil:
		if _, ok := rec.chunks.Finish(); ok {
			return InChunks
		}
	}
	return TooLarge
}

// isCut reports whether the handler may have stopped in the middle of the body: when its
// time was over, a copy that its context has ended looks, to us, like one that came to its
// end, whatever was written by then: there may be a buffer in between. An announced length
// that was reached says that it is whole.
func (rec *recorder) isCut() bool {
	return rec.cut || rec.timeUp() != nil && rec.announced != rec.length && bodyAllowed(rec.status)
}

// retryAfter reports whether the handler itself says when to come back.
func (rec *recorder) retryAfter() bool {
	own, _ := rec.ownHeader(rec.m.isKept)
	return len(own["Retry-After"]) > 0
}

// brokenOff returns what the handler has announced and not kept to, or nil. Where
// net/http alone would break the connection, or let a client take a part for the
// whole.
func (rec *recorder) brokenOff() error {
	if rec.hijacked {
		return nil
	}
	rec.finalStatus()
	if rec.overrun {
		return fmt.Errorf("the handler wrote more than the %d bytes it had announced", rec.announced)
	}
	if rec.announced >= 0 && rec.length != rec.announced {
		return fmt.Errorf("the handler wrote %d of the %d bytes it had announced", rec.length, rec.announced)
	}
	if !bodyAllowed(rec.status) {
		return nil // which has no trailers either
	}
	for name := range rec.announcedTrailers() {
		_, set := rec.header[name]
		_, prefixed := rec.header[http.TrailerPrefix+name]
		if !set && !prefixed {
			return errors.New("the handler did not set the trailer " + name + " that it had announced")
		}
	}
	return nil
}

// finalStatus is that of a handler which has set none.
func (rec *recorder) finalStatus() {
	switch {
	case rec.status != 0:
	case rec.hijacked:
		rec.status, rec.written = http.StatusSwitchingProtocols, http.Header{}
	default:
		rec.WriteHeader(http.StatusOK)
	}
	if !rec.sending && !rec.hijacked {
		rec.sniff(nil)
	}
}

// sniff sets the type of the content as net/http would on sending it, so that a
// repeat has the same, whatever version of Go sends it. Nothing is set where nothing
// can be sent with the header: then a repeat must not have a type either.
func (rec *recorder) sniff(next []byte) {
	start := rec.body.Bytes()
	if len(start) == 0 {
		start = next
	}
	_, has := rec.written["Content-Type"]
	switch {
	case has || rec.written.Get("Content-Encoding") != "" || !bodyAllowed(rec.status):
	case len(start) > 0:
		rec.written.Set("Content-Type", http.DetectContentType(start))
	case rec.sending:
		rec.written["Content-Type"] = nil
	}
}

// ownHeader returns the headers that are stored: those of the handler that stores
// selects, not what stood on the writer before it ran, which whoever set it will set again
// for a repeat. A name without values is one that the handler took away. The length is
// stored where the handler has announced it. added names those to whose values, set
// before it ran, the handler has added.
func (rec *recorder) ownHeader(stores func(name string) bool) (own http.Header, added []string) {
	own = make(http.Header, len(rec.written))
	for name, values := range rec.written {
		if before, stood := rec.outer[name]; stood && stores(name) {
			if more := addedTo(before, values); more != nil {
				own[name], added = more, append(added, name)
			} else if !slices.Equal(before, values) {
				own[name] = values
			}
		} else if stores(name) || name == "Content-Length" && rec.announced >= 0 {
			own[name] = values
		}
	}
	for name := range rec.outer {
		if _, stays := rec.written[name]; !stays && !rec.hijacked && stores(name) {
			own[name] = nil
		}
	}
	slices.Sort(added)
	return own, added
}

// addedTo returns what was added to the values before, or nil if they were left alone or
// replaced.
func addedTo(before, values []string) []string {
	if len(values) <= len(before) || !slices.Equal(before, values[:len(before)]) {
		return nil
	}
	return values[len(before):]
}

// announcedTrailers yields the canonical names in the Trailer header.
func (rec *recorder) announcedTrailers() func(yield func(string) bool) {
	return func(yield func(string) bool) {
		for _, line := range rec.written["Trailer"] {
			for name := range strings.SplitSeq(line, ",") {
				switch name = http.CanonicalHeaderKey(strings.TrimSpace(name)); name {
				case "", "Trailer", "Transfer-Encoding", "Content-Length": // net/http ignores them
				default:
					if !yield(name) {
						return
					}
				}
			}
		}
	}
}

// undeclaredTrailers hands on trailers that were set by http.TrailerPrefix. They
// count only if net/http sees one before it chooses how to send the body.
func (rec *recorder) undeclaredTrailers(h http.Header) {
	for name, values := range rec.header {
		if strings.HasPrefix(name, http.TrailerPrefix) {
			h[name] = values
		}
	}
}

// declaredTrailers hands on the values of trailers that the header announced.
func (rec *recorder) declaredTrailers(h http.Header) {
	for name := range rec.announcedTrailers() {
		if values, ok := rec.header[name]; ok {
			h[name] = values
		}
	}
}
