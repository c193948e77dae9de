package protocol

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

const cookiePrefix = "Cookie:"

// CredentialNames checks the names of headers for Credentials and returns them as it takes them. "Cookie:sid" is the one
// cookie of that name.
func CredentialNames(names []string) ([]string, error) {
	checked := make([]string, len(names))
	for i, name := range names {
		header, cookie, single := strings.Cut(name, ":")
		if header = http.CanonicalHeaderKey(header); !IsToken(header) || single && (header != "Cookie" || !IsToken(cookie)) {
			return nil, fmt.Errorf("%q is not the name of a header", name)
		}
		if checked[i] = header; single {
			checked[i] = cookiePrefix + cookie
		}
	}
	return checked, nil
}

// Credentials packs the values of the named headers so that no two sets of them look alike. All cookies count only where
// the request has none of the other headers.
func Credentials(h http.Header, names []string) []byte {
	var packed []byte
	others := false
	for _, name := range names {
		values := h[name]
		if cookie, single := strings.CutPrefix(name, cookiePrefix); single {
			values = cookieValues(h, cookie)
		} else if name != "Cookie" {
			others = others || len(values) > 0
		} else {
			continue
		}
		packed = append(packed, Pack(values)...)
	}
	if !others && slices.Contains(names, "Cookie") {
		packed = append(packed, Pack(h["Cookie"])...)
	}
	return packed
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
