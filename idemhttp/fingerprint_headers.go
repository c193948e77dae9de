package idemhttp

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/protocol"
)

// headersPart holds the compared headers. Every request has it, even without such headers, because
// an older record that lacks it matches any.
const headersPart = "headers"

// operationHeaders define what a request does. Others are not compared by default, because clients
// and proxies change them between retries. The list is a stored format.
var operationHeaders = headerList{"Content-Range", "Destination", "Upload-*"}

// headerList holds sorted canonical names. A final * stands for any rest.
type headerList []string

// cutHeaders separates the headers in a list of fields from its other names.
func cutHeaders(names []string) (headers headerList, others []string) {
	for _, name := range names {
		if header, ok := strings.CutPrefix(name, inHeader); ok {
			headers = append(headers, http.CanonicalHeaderKey(header))
		} else {
			others = append(others, name)
		}
	}
	slices.Sort(headers)
	return slices.Compact(headers), others
}

func (l headerList) check(option string) error {
	for _, name := range l {
		switch {
		case name == "Host":
			return fmt.Errorf("%s: the host is compared by default; to exclude it, ignore %s", option, wholeHost)
		case !protocol.IsToken(name) || strings.Contains(strings.TrimSuffix(name, "*"), "*"):
			return fmt.Errorf("%s: %q is not the name of a header, or a prefix followed by *", option, name)
		}
	}
	return nil
}

func (l headerList) has(name string) bool {
	return slices.ContainsFunc(l, func(listed string) bool {
		prefix, open := strings.CutSuffix(listed, "*")
		return name == listed || open && strings.HasPrefix(name, prefix)
	})
}

// headerChoice is how CompareFields and IgnoreFields change operationHeaders.
type headerChoice struct{ added, ignored headerList }

func (c headerChoice) chosen() bool { return len(c.added)+len(c.ignored) > 0 }

// part encodes the compared headers. It includes the added names, so that the record of a request
// that lacks those headers differs from one that was written before they were added.
func (c headerChoice) part(h http.Header) idem.Part {
	var names []string
	for name, values := range h {
		if len(values) > 0 && (operationHeaders.has(name) || c.added.has(name)) && !c.ignored.has(name) {
			names = append(names, name)
		}
	}
	if len(names)+len(c.added) == 0 {
		return idem.Part{Name: headersPart}
	}
	slices.Sort(names)
	data := append(protocol.Pack(c.added), protocol.Pack(names)...)
	for _, name := range names {
		data = append(data, protocol.Pack(h[name])...)
	}
	return idem.Part{Name: headersPart, Data: data}
}
