package protocol

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/idembolt/idem"
)

const cookiePrefix = "Cookie:"

// Anonymous in a list of credentials admits requests that have none of the others.
const Anonymous = "none"

// ErrAnonymous tells the operator why Identify has not admitted a request.
var ErrAnonymous = errors.New("the request has none of the listed credentials: " +
	"list the header that identifies its caller, or add none if anonymous callers may share responses")

// Credentials tells the callers of one scope apart. The zero value admits all and compares nothing.
type Credentials struct {
	names     []string
	anonymous bool
}

// ParseCredentials checks a list of headers. "Cookie:sid" is the one cookie of that name.
func ParseCredentials(names []string) (Credentials, error) {
	var c Credentials
	for _, name := range names {
		header, cookie, single := strings.Cut(name, ":")
		switch header = http.CanonicalHeaderKey(header); {
		case strings.EqualFold(name, Anonymous):
			c.anonymous = true
		case !IsToken(header) || single && (header != "Cookie" || !IsToken(cookie)):
			return c, fmt.Errorf("%q is not the name of a header", name)
		case single:
			c.names = append(c.names, cookiePrefix+cookie)
		default:
			c.names = append(c.names, header)
		}
	}
	return c, nil
}

// Compared reports whether the list names any header.
func (c Credentials) Compared() bool { return len(c.names) > 0 }

// Caller is what a request shows of its sender.
type Caller struct {
	credentials []byte
	certificate string // only if the request has no credentials
}

// Identify returns the caller of a request, and whether it may use a key. certificate returns the name
// in the verified client certificate, or "".
func (c Credentials) Identify(h http.Header, certificate func() string) (_ Caller, admitted bool) {
	if !c.Compared() {
		return Caller{}, true
	}
	packed, found := c.pack(h)
	if found {
		return Caller{credentials: packed}, true
	}
	name := certificate()
	return Caller{packed, name}, name != "" || c.anonymous
}

// AppendTo adds the caller to the parts of a fingerprint.
func (c Caller) AppendTo(parts idem.Parts) idem.Parts {
	if c.credentials != nil {
		parts = append(parts, idem.Part{Name: CredentialsPart, Data: c.credentials})
	}
	if c.certificate != "" {
		parts = append(parts, idem.Part{Name: CertificatePart, Data: []byte(c.certificate)})
	}
	return parts
}

// pack encodes the values of the named headers so that no two sets of them look alike, and reports
// whether any of those is not empty. All cookies count only where the request has none of the other
// headers. The encoding is a stored format.
func (c Credentials) pack(h http.Header) (packed []byte, found bool) {
	add := func(values []string) {
		packed = append(packed, Pack(values)...)
		found = found || slices.ContainsFunc(values, func(value string) bool { return value != "" })
	}
	others := false
	for _, name := range c.names {
		if cookie, single := strings.CutPrefix(name, cookiePrefix); single {
			add(cookieValues(h, cookie))
		} else if name != "Cookie" {
			others = others || len(h[name]) > 0
			add(h[name])
		}
	}
	if !others && slices.Contains(c.names, "Cookie") {
		add(h["Cookie"])
	}
	return packed, found
}

func cookieValues(h http.Header, name string) (values []string) {
	for _, c := range (&http.Request{Header: h}).CookiesNamed(name) {
		values = append(values, c.Value)
	}
	return values
}

// Pack joins texts so that no two lists look alike.
func Pack(texts []string) []byte {
	packed := binary.AppendUvarint(nil, uint64(len(texts)))
	for _, text := range texts {
		packed = binary.AppendUvarint(packed, uint64(len(text)))
		packed = append(packed, text...)
	}
	return packed
}

// IsToken reports whether s is a token of RFC 9110, as the names of headers and methods are.
func IsToken(s string) bool {
	for _, c := range []byte(s) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case c > ' ' && c <= '~' && !slices.Contains([]byte(`"(),/:;<=>?@[\]{}`), c):
		default:
			return false
		}
	}
	return s != ""
}
