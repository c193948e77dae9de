package idemhttp

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/protocol"
)

// hashedID starts every id that is a hash. The derivations in this file are stored formats: see docs/format.md.
const hashedID = "sha256:"

// keyReader derives the id of one request.
type keyReader struct {
	spec  *keySpec
	r     *http.Request
	body  loadedBody // empty if the key does not need it
	slack bool       // the request may be one of Slack's probes
	// equivalents means that a header may also be read under its other name.
	equivalents bool

	doc    *fields.Field // see document
	docErr error
	// notMultipart is the error for a body that is labeled as multipart and is another document.
	notMultipart error
}

// document parses the body on first use.
func (k *keyReader) document() (*fields.Field, error) {
	if k.doc == nil && k.docErr == nil {
		boundary := contentOf(k.r.Header).boundary
		k.doc, k.docErr = k.body.parse(boundary)
		if k.docErr != nil && boundary != "" && protocol.BodyFormatOf(k.body.plain, "") != "" {
			k.notMultipart = k.docErr
			k.doc, k.docErr = k.body.parse("")
		}
	}
	return k.doc, k.docErr
}

func (k *keyReader) id() (string, error) {
	if k.spec.literal != nil {
		if id, err := k.join(k.spec.literal); err == nil {
			return id, nil
		}
	}
	id, err := k.join(k.spec.parts)
	if isMissing(err) { // only then: an id that the request has as it is must not change
		k.equivalents = true
		defer func() { k.equivalents = false }()
		if id, err := k.join(k.spec.parts); err == nil {
			return id, nil
		}
	}
	return id, err
}

// join derives an id that no other values of the same parts have.
func (k *keyReader) join(parts []keyPart) (string, error) {
	values, absent, several := make([]string, len(parts)), "", false
	for i, part := range parts {
		found, n, err := k.first(part)
		value := found.Text
		switch {
		case err != nil:
			return "", err
		case value == "" && !part.optional:
			absent = cmp.Or(absent, part.written)
		case found.Several:
			value, several = "%*"+value, true
		case len(parts) > 1 || len(part.alternatives) > 1:
			value = strings.ReplaceAll(strings.ReplaceAll(value, "%", "%25"), ":", "%3A")
		}
		if n > 0 { // different fields may hold equal values
			value = fmt.Sprintf("%s%%#%d", value, n+1)
		}
		values[i] = value
	}
	if absent != "" || slices.Max(values) == "" {
		return "", &idem.KeyError{Reason: idem.RejectMissing, Detail: "the request has no value for " + cmp.Or(absent, parts[0].written)}
	}
	joined := strings.Join(values, ":")
	if several { // it never equals a validID
		return fmt.Sprintf("%sbatch:%x", hashedID, sha256.Sum256([]byte(joined))), nil
	}
	return validID(joined), nil
}

// first returns the first value among the alternatives, and its index.
func (k *keyReader) first(part keyPart) (_ fields.Found, n int, unreadable error) {
	for n, from := range part.alternatives {
		switch value, err := k.value(from); {
		case isAmbiguous(err):
			return fields.Found{}, 0, err
		case errors.Is(err, fields.ErrCase) && part.optional:
		case err != nil:
			unreadable = cmp.Or(unreadable, err)
		case value.Partial && !part.optional: // batches that differ in the other elements would share a key
		case value.Text != "":
			return value, n, nil
		}
	}
	return fields.Found{}, 0, unreadable
}

// isAmbiguous reports whether err means that the service may find an id where the middleware cannot choose one.
func isAmbiguous(err error) bool {
	return errors.Is(err, fields.ErrAmbiguous) || errors.Is(err, fields.ErrTooMany)
}

func (k *keyReader) value(from source) (fields.Found, error) {
	switch from.origin {
	case inBody:
		return k.inBody(from)
	case inQuery:
		return k.inQuery(from)
	}
	text, err := k.text(from)
	return fields.Found{Text: text}, err
}

// text is value for a source that is not a field of the body or the query.
func (k *keyReader) text(from source) (string, error) {
	switch from.origin {
	case inHeader:
		if k.equivalents {
			from.name = protocol.SentAs(k.r.Header, from.name)
		}
		if len(k.r.Header.Values(from.name)) > 1 {
			return "", fmt.Errorf("%w: the header is given more than once", fields.ErrAmbiguous)
		}
		return strings.Clone(k.r.Header.Get(from.name)), nil // as protocol.ReadKey does
	case inPath:
		if value := k.r.PathValue(from.name); value != "" {
			return strings.Clone(value), nil
		}
		value, _ := k.inBody(from) // a field whose name starts with "path:", as in older keys
		return value.Text, nil
	case wholeHost:
		return strings.Clone(hostName(k.r.Host)), nil
	case bodyHash:
		if len(bytes.TrimSpace(k.body.plain)) > 0 {
			return fmt.Sprintf("%x", sha256.Sum256(k.body.plain)), nil
		}
	}
	return "", nil
}

func (k *keyReader) inQuery(from source) (fields.Found, error) {
	query, err := protocol.ParseForm(k.r.URL.RawQuery)
	if err != nil {
		return fields.Found{}, err
	}
	return from.in(query)
}

func (k *keyReader) inBody(from source) (fields.Found, error) {
	doc, err := k.document()
	if err != nil {
		return fields.Found{}, err
	}
	return from.in(doc)
}

// validID replaces text that cannot be an id, or could pass for a hashed one, by its hash.
func validID(text string) string {
	if strings.HasPrefix(text, hashedID) || (idem.Key{Scope: kind, ID: text}).Validate() != nil {
		return fmt.Sprintf("%s%x", hashedID, sha256.Sum256([]byte(text)))
	}
	return text
}

// ambiguousID is shared only by requests with the same bytes wherever the key could be. It never equals a validID.
func (s *keySpec) ambiguousID(r *http.Request, body *spooled) string {
	texts := []string{string(body.digest())}
	for from := range s.sources() {
		switch from.origin {
		case inHeader:
			texts = append(texts, strings.Join(r.Header.Values(from.name), "\n"))
		case inQuery:
			texts = append(texts, r.URL.RawQuery)
		case inPath:
			texts = append(texts, r.PathValue(from.name))
		case wholeHost:
			texts = append(texts, hostName(r.Host))
		}
	}
	return ambiguousID(texts)
}

func ambiguousID(texts []string) string {
	return fmt.Sprintf("%sambiguous:%x", hashedID, sha256.Sum256(protocol.Pack(texts)))
}
