package idemhttp

import (
	"net/http"
	"slices"
)

// FreeOn replaces the statuses that free the key: they say that the request was
// turned away before any work was done, so that a repeat runs. They are 400 to 599, 307 or 308;
// the default is 401, 403, 407, 408, 425, 429 and 503. To add a status, list the
// defaults too. For webhooks, use Webhook instead.
//
// A Retry-After header does not free the key for a status that is not listed, because some rate
// limiters add it to every response. If a 409 or 423 of the handler means "try later", list it.
//
// 408, 503 and 504 free the key only with a Retry-After header. Without one they are also
// what a timeout or a proxy in front of the handler answers when it has given up on
// work that may still be done (http.TimeoutHandler does), so the outcome is unknown.
//
// A 307 or 308 that only adds or removes the final slash of the path always releases the key.
// A later FreeOn replaces the whole list.
func FreeOn(statuses ...int) Option {
	return func(c *config) { c.freeOn = slices.Clone(statuses) }
}

// MaxResponse is the largest response body in bytes that is held back, in memory,
// until its record is durable. A larger one is passed through as it is made; see
// MaxStored. The default is 1 MiB, at most idem.MaxValueBytes less 64 KiB.
func MaxResponse(bytes int) Option { return func(c *config) { c.maxResponse = bytes } }

// MaxStored limits the response bodies that are stored: those of up to MaxResponse or MaxStored
// bytes, whichever is larger, and none with StoreBody(Never). A body larger than MaxResponse is
// stored in separate records, of kind "http.chunk" and 256 KiB each, and replayed as a stream. If a
// body is not stored, a retry is only told that the work was done. The default is 16 MiB.
func MaxStored(bytes int64) Option { return func(c *config) { c.maxStored = bytes } }

// StoreBody(Never) keeps response bodies out of the store, for routes that hand
// out secrets. The first client gets the response; if it is lost on the way it
// is lost. Repeats are told that the work was done. The default is Always.
func StoreBody(k Keep) Option { return func(c *config) { c.keep = k } }

// StoreHeaders names further response headers to store. By default, a replay has every header that
// the handler set, unless its name contains "token", "key", "secret", "auth", "session",
// "password", "credential", "cookie", "jwt", "csrf" or "xsrf", as
// Lock-Token does. Cookies, authentication challenges, Access-Control-*, Date and the headers of
// one connection are never stored, and are rejected here.
//
// Under StoreBody(Never), and where a record would exceed idem.MaxValueBytes, only these names and
// the standard headers that describe the content, such as Content-Type and Location, are stored.
//
// A later StoreHeaders replaces the names that an earlier one has added.
func StoreHeaders(names ...string) Option {
	return func(c *config) { c.storeHeaders = slices.Clone(names) }
}

// WithProblem answers refusals in the form of the service's own errors. Problem.Status
// is the status to answer with, and Idempotency-Status, Idempotency-Expires,
// Retry-After, WWW-Authenticate and Cache-Control are set when write is called. It may be called
// concurrently. The default is Problem.WriteTo.
func WithProblem(write func(http.ResponseWriter, *http.Request, *Problem)) Option {
	return func(c *config) { c.writeProblem = write }
}
