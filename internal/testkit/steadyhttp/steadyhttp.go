// Package steadyhttp keeps parallel tests from breaking each other's requests. Import it for its
// effect where they start HTTP servers and use [http.DefaultTransport].
//
// Closing any httptest server closes the idle connections of that transport. A connection becomes
// idle just before a response without a body is delivered, so another test's request can then fail
// with "CloseIdleConnections called".
package steadyhttp

import "net/http"

// The wrapper has no method CloseIdleConnections for httptest to call.
func init() {
	http.DefaultTransport = struct{ http.RoundTripper }{http.DefaultTransport}
}
