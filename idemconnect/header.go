package idemconnect

import (
	"maps"
	"net/http"

	"connectrpc.com/connect/v2"
)

// toHTTP returns a header that shares the values of h.
func toHTTP(h *connect.Header) http.Header {
	converted := make(http.Header, h.Len())
	maps.Insert(converted, h.All())
	return converted
}

func add(to *connect.Header, from http.Header) {
	for name, values := range from {
		for _, value := range values {
			to.Add(name, value)
		}
	}
}

// replace gives to the values of from, which may be nil.
func replace(to, from *connect.Header) {
	for name := range to.All() {
		to.Delete(name)
	}
	for name, values := range from.All() {
		to.SetValues(name, values)
	}
}

// tell writes names and values in turn.
func tell(to *connect.Header, about []string) {
	for i := 0; i < len(about); i += 2 {
		to.Set(about[i], about[i+1])
	}
}
