package idemhttp

import (
	"crypto/sha256"
	"encoding/hex"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/input/runes"
)

// This file reads HTTP records without a policy. Their rules are a stored format: do not correct
// them.

// fromFirstRelease reports whether the record has no policy. The fingerprint version does not show
// that, but every later claim stores OnInterrupted together with its fingerprint.
func fromFirstRelease(rec *idem.Record) bool { return rec.Kind == kind && rec.OnInterrupted == 0 }

// firstParts splits the request for a record without a policy, or returns nil for another. That
// format ignores host and credentials, and parses only JSON bodies that fit in memory.
func (x *exchange) firstParts(rec idem.Record) idem.Parts {
	if !fromFirstRelease(&rec) {
		return nil
	}
	media, isJSON := firstMediaType(x.r.Header)
	parts := idem.Parts{
		{Name: "method", Data: []byte(x.r.Method)},
		{Name: "path", Data: []byte(x.r.URL.EscapedPath())},
		{Name: "query", Data: []byte(canonicalQuery(x.r.URL.RawQuery))},
		{Name: "media type", Data: []byte(media)},
	}
	if slices.Contains(rec.Fingerprint.Names(), "route") { // its proxy did not name routes
		parts = append(parts, idem.Part{Name: "route", Data: []byte(x.route)})
	}
	if isJSON && x.body.file == nil {
		if all := appendJSON(parts, x.body.memory, firstPartName); all != nil {
			return all
		}
	}
	return append(parts, idem.Part{Name: "body", Data: x.body.digest()})
}

func firstMediaType(h http.Header) (media string, isJSON bool) {
	raw, encoding := h.Get("Content-Type"), runes.ToLower(h.Get("Content-Encoding"))
	name, params, err := mime.ParseMediaType(raw)
	if err != nil {
		name, params = raw, nil
	} else if encoding == "" && (name == "application/json" || strings.HasSuffix(name, "+json")) {
		return name, true
	}
	if charset, ok := params["charset"]; ok {
		params["charset"] = runes.ToLower(charset)
	}
	if formatted := mime.FormatMediaType(name, params); formatted != "" {
		name = formatted
	}
	return name + "\n" + encoding, false
}

// firstPartName names a field by its JSON pointer, or by a hash if that is too long or looks like a hash.
func firstPartName(prefix, name string) string {
	pointer := prefix + strings.NewReplacer("~", "~0", "/", "~1").Replace(name)
	if len(pointer) <= maxPartNameBytes && !strings.HasPrefix(name, "sha256:") {
		return pointer
	}
	sum := sha256.Sum256([]byte(name))
	return prefix + "sha256:" + hex.EncodeToString(sum[:16])
}

// completeFirst adds what a record without a policy only implies: every body is replayed with its
// length, and in its content coding even to a client that sent no Accept-Encoding.
func (r *Response) completeFirst() {
	r.AsIs = true
	if bodyAllowed(r.Status) {
		r.Header.Set("Content-Length", strconv.FormatInt(max(r.Length, int64(len(r.Body))), 10))
	}
}
