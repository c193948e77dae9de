package idemhttp

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Types of the problems (RFC 9457) this package answers with. They are names,
// not addresses, and do not change.
const (
	ProblemKeyMissing      = "urn:idem:problem:key-missing"         // 400, no key where one is required
	ProblemKeyInvalid      = "urn:idem:problem:key-invalid"         // 400, the key breaks a rule
	ProblemScope           = "urn:idem:problem:scope"               // 400, the scope function refused the request
	ProblemAnonymous       = "urn:idem:problem:credentials-missing" // 401, the request has none of Credentials
	ProblemBodyUnreadable  = "urn:idem:problem:body-unreadable"     // 400, the body broke off
	ProblemBodyTimeout     = "urn:idem:problem:body-timeout"        // 408, the body came too slowly
	ProblemBodyTooLarge    = "urn:idem:problem:body-too-large"      // 413, the body is over MaxBody
	ProblemInProgress      = "urn:idem:problem:in-progress"         // 409, the first request is still being worked on
	ProblemMismatch        = "urn:idem:problem:mismatch"            // 422, the key was used with another request
	ProblemInterrupted     = "urn:idem:problem:interrupted"         // 409, nobody knows whether the work was done
	ProblemResponseNotKept = "urn:idem:problem:response-not-kept"   // 409, done, but the response cannot be repeated
	ProblemNotAcceptable   = "urn:idem:problem:not-acceptable"      // 406, the stored response has a coding the request does not accept
	ProblemFailed          = "urn:idem:problem:failed"              // 409, settled as failed by hand
	ProblemUnreadable      = "urn:idem:problem:unreadable"          // 500, the record holds something else than a response
	ProblemUnavailable     = "urn:idem:problem:unavailable"         // 503, the store cannot be used now
	ProblemUnreachable     = "urn:idem:problem:unreachable"         // 502, NewProxy: the service could not be sent the request
	ProblemUpstreamBroken  = "urn:idem:problem:upstream-broken"     // 502, NewProxy: the service gave no complete response
	ProblemUpstreamTimeout = "urn:idem:problem:upstream-timeout"    // 504, NewProxy: the service gave no response in time
	ProblemInternal        = "urn:idem:problem:internal"            // 500, the service is set up wrongly
)

// problemType is what all types begin with. The rest is a protocol.Code where other protocols refuse for the same reason.
const problemType = "urn:idem:problem:"

// Problem is the body of an answer this package gives in place of the handler's,
// as application/problem+json unless WithProblem says otherwise. Its text never quotes
// the request, a record or an error of the store.
type Problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail,omitempty"`
	// Retryable says whether the same request with the same key may get another
	// answer later without somebody's help.
	Retryable bool `json:"retryable"`
	// Parts names what differs, for ProblemMismatch: "method", "route", "host",
	// "credentials", "path", "query", "headers", "media type", "body"; "/name" for a member of
	// a JSON body, "field name" for a form, "part name" and "order of parts" for a
	// multipart body.
	Parts []string `json:"parts,omitempty"`
	// Original describes the response for ProblemResponseNotKept and
	// ProblemNotAcceptable.
	Original *Original `json:"original,omitempty"`

	// RetryAfter is sent as the Retry-After header, in whole seconds, if it is not 0.
	RetryAfter time.Duration `json:"-"`
}

// Original is what is known of a response that cannot be repeated.
type Original struct {
	Status   int    `json:"status"`
	Location string `json:"location,omitempty"`
	Length   int64  `json:"length,omitempty"` // bytes of the body
	SHA256   string `json:"sha256,omitempty"` // of the body, in hexadecimal
	// ContentEncoding is what to accept, for ProblemNotAcceptable.
	ContentEncoding string `json:"contentEncoding,omitempty"`
}

// MarshalJSON adds the member "error", by which the clients of many services tell
// an error from a result: an object with the members type ("idempotency_error"), code
// (the last part of Type) and message. RFC 9457 allows more members than it names.
func (p Problem) MarshalJSON() ([]byte, error) {
	type plain Problem
	type member struct {
		Type    string `json:"type"`
		Code    string `json:"code"`
		Message string `json:"message"`
	}
	return json.Marshal(struct {
		plain
		Error member `json:"error"`
	}{plain(p), member{"idempotency_error", p.Code(), p.Message()}})
}

// Code is the last part of Type, such as "mismatch".
func (p *Problem) Code() string { return p.Type[strings.LastIndexByte(p.Type, ':')+1:] }

// Message is Detail and, for ProblemMismatch, what differs.
func (p *Problem) Message() string {
	if len(p.Parts) == 0 {
		return p.Detail
	}
	return p.Detail + " It differs in " + strings.Join(p.Parts, ", ") + "."
}

// WriteTo answers with the problem. It is for what refuses requests by the same
// rules as this package. It sets no Content-Length, since an encoder around the
// writer may change it.
func (p *Problem) WriteTo(w http.ResponseWriter) {
	body, err := json.Marshal(p)
	if err != nil {
		panic(err) // strings, numbers and booleans always encode
	}
	p.setHeader(w.Header())
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(p.Status)
	_, _ = w.Write(body) // a client that is gone cannot be told
}

// challenge is the WWW-Authenticate header that a 401 must have. The service's scheme is unknown
// here, and a browser shows a password dialog only for one that it implements, such as Basic.
const challenge = `Credentials realm="idem"`

// setHeader sets the headers that do not depend on the form of the body.
func (p *Problem) setHeader(h http.Header) {
	h.Set("Cache-Control", "no-store")
	if p.Type == ProblemAnonymous && h.Get("WWW-Authenticate") == "" {
		h.Set("WWW-Authenticate", challenge)
	}
	if p.RetryAfter > 0 {
		h.Set("Retry-After", strconv.FormatInt(int64((p.RetryAfter+time.Second-1)/time.Second), 10))
	}
}

// problem answers a request with what the middleware has to say in place of the
// handler, in the service's form, and logs it.
func (m *middleware) problem(w http.ResponseWriter, r *http.Request, why refused, s Status) Status {
	w.Header().Set(HeaderStatus, string(s))
	why.problem.setHeader(w.Header())
	why.log(m.logger, r)
	m.writeProblem(w, r, why.problem)
	return s
}
