package idemhttp

import (
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/idembolt/idem"
)

// Option configures the middleware that New returns. The last one wins.
type Option func(*config)

// Status is the value of the Idempotency-Status header.
type Status string

// What became of the key of a request.
const (
	// StatusExecuted: the handler ran for this request, and the key is taken.
	StatusExecuted Status = "executed"
	// StatusReleased: the handler failed, and a retry runs it again. The key is free unless it has
	// finished steps: those are kept, and a different request is a mismatch.
	StatusReleased Status = "released"
	// StatusReplayed: a finished record answered, with the response or, where
	// that was not kept, with a problem that says so.
	StatusReplayed Status = "replayed"
	// StatusInProgress: an earlier request with the key is still being worked on.
	StatusInProgress Status = "in-progress"
	// StatusMismatch: the key was used with another request.
	StatusMismatch Status = "mismatch"
	// StatusInterrupted: nobody knows whether the work was done.
	StatusInterrupted Status = "interrupted"
	// StatusIgnored: the key played no part. The handler ran without protection,
	// or a problem says why the request was refused.
	StatusIgnored Status = "ignored"
)

// Missing says what is done with a request of a protected method without a key.
type Missing int

const (
	// Require answers with 400. It is the default.
	Require Missing = iota
	// Allow runs the handler without protection.
	Allow
)

// Keep says whether response bodies are stored.
type Keep int

const (
	// Always stores bodies up to MaxStored. It is the default.
	Always Keep = iota
	// Never stores no body.
	Never
)

// Methods replaces the methods that are protected. The default is POST and PATCH. Without
// Methods, KeyFields and Webhook, a PUT or DELETE is protected too if it has the key's header, and
// otherwise passes untouched.
//
// Safe methods (GET, HEAD, OPTIONS, TRACE) pass untouched and are
// refused here, except for GET with KeyFields. HEAD then gets 405.
// A later Methods replaces the whole list.
func Methods(names ...string) Option {
	return func(c *config) { c.methods, c.methodsChosen = withUpperCase(names), true }
}

// KeyHeader replaces the name of the header that carries the key, for instance
// by X-Idempotency-Key. The default is Idempotency-Key. Webhook-Id and Svix-Id
// stand in for each other, as do Shopify's headers with and without "X-".
func KeyHeader(name string) Option { return func(c *config) { c.keyHeader = name } }

// RequireUUID rejects keys that are not UUIDs, and stores the others in lower case. Turning it on
// or off therefore makes earlier keys with capitals new, and their retries run again. The default
// is false.
func RequireUUID(on bool) Option { return func(c *config) { c.requireUUID = on } }

// MissingKey says what is done with requests without a key. The default is
// Require.
func MissingKey(m Missing) Option { return func(c *config) { c.missing = m } }

// Policy sets the policy of these routes. The default is that of the guard, but see Webhook for
// the retention of events. Its OnInterrupted also decides what a 5xx status of the handler means.
// A preset does not shorten the guard's retention. A later Policy replaces the whole value.
func Policy(p idem.Policy) Option { return func(c *config) { c.policy = &p } }

// Route names the route of a request for routers other than net/http's. The
// default is Request.Pattern. The name is part of what repeats are compared by,
// so it must not change between them; "" means that it is not known.
func Route(name func(*http.Request) string) Option { return func(c *config) { c.route = name } }

// CompareRoute says whether repeats are compared by the name of their route. Turn it off where
// routes are renamed while clients still repeat requests: the path, which is always compared, says
// where a request goes. Turning it off also applies to existing records. Turning it on makes
// retries of earlier requests mismatch, except under Webhook. The default is true.
func CompareRoute(on bool) Option { return func(c *config) { c.compareRoute = on } }

// CompareHost says whether repeats are compared by the host name they are sent to, without the
// port. Turn it off where clients go on under another name of the same service; that also applies
// to existing records. Turning it on makes retries of earlier requests mismatch, except under
// Webhook. The default is true.
func CompareHost(on bool) Option { return func(c *config) { c.compareHost = on } }

// Credentials names request headers that repeats are compared by, for a scope that
// does not say which client is asking: a repeat with other values is a
// mismatch in "credentials" and does not get the stored response. Only a keyed hash
// of them is kept. Credentials that are renewed between two tries make a mismatch of
// an honest retry, so a scope that names the client is better. Cookies often are: the
// name "Cookie" counts only where the request has none of the other headers, and
// "Cookie:sid" is the one cookie of that name. By default, no credentials are compared.
//
// A protected request that has no value for any of the names gets 401, unless the server has
// verified its client certificate. The name in that certificate is then compared instead, so all
// such requests that a gateway forwards under its own certificate count as one caller.
//
// Add "none" to the list to admit anonymous callers. They count as one, so each can get another's
// response. A client that sends its credentials only after the handler's challenge needs it too.
//
// Changing the list, even its order, can make retries of earlier requests mismatch until their
// records expire. Adding "none" does not. A later Credentials replaces the whole list.
func Credentials(headers ...string) Option {
	return func(c *config) { c.callerHeaders = slices.Clone(headers) }
}

// TraceID takes the trace id of a record from the request. The default is that
// of a W3C traceparent header, or else what the guard takes from the context.
func TraceID(of func(*http.Request) string) Option { return func(c *config) { c.traceID = of } }

// MaxWait bounds how long a request with "Prefer: wait" may wait for an earlier one. 0 ignores that
// header, but a guard's idem.WithWait still applies, except under Webhook. The default is 30
// seconds.
func MaxWait(d time.Duration) Option { return func(c *config) { c.maxWait = d } }

// BodyMemory is how many bytes of a request body are held in memory; what is
// larger goes to a temporary file. JSON and forms that large are read back into
// memory to be compared, a few at a time: see ParseSlots. The default is 64 KiB.
func BodyMemory(bytes int64) Option { return func(c *config) { c.bodyMemory = bytes } }

// ParseSlots has all middlewares that are given the same channel compare no more large
// bodies of JSON or forms at a time than it has room for. One of MaxBody can take 25
// times its size for that moment. The channel is for nothing else. By default each
// middleware has two slots of its own.
func ParseSlots(slots chan struct{}) Option { return func(c *config) { c.loading = slots } }

// MaxBody is the largest request body in bytes; a larger one is answered with
// 413. The default is 10 MiB.
func MaxBody(bytes int64) Option { return func(c *config) { c.maxBody = bytes } }

// BodyTimeout is how long the body of a request may take to arrive, on servers
// without a ReadTimeout. 0 sets no limit. The default is 2 minutes.
func BodyTimeout(d time.Duration) Option { return func(c *config) { c.bodyTimeout = d } }

// SpoolDir is where large request bodies are kept while a request lasts. The
// default is os.TempDir.
func SpoolDir(dir string) Option { return func(c *config) { c.spoolDir = dir } }

// HandlerTimeout bounds the context of the handler, which does not end when the
// client hangs up. It must be positive. The default is 5 minutes.
func HandlerTimeout(d time.Duration) Option { return func(c *config) { c.handlerTimeout = d } }

// FailOpen runs the handler without protection while the store cannot be used,
// instead of answering 503. A repeat then does the work again, also that of a
// request that was protected. A record that is damaged, or in another store, never fails
// open. The default is false.
func FailOpen(on bool) Option { return func(c *config) { c.failOpen = on } }

// OnAnswer calls f for every request of a protected method when it has been
// answered, to count or log. It is called by the request's goroutine, so it must
// be quick and safe for concurrent use. It is not called when a handler panics.
// A later OnAnswer replaces f.
func OnAnswer(f func(*http.Request, Status)) Option { return func(c *config) { c.onAnswer = f } }

// Logger writes a line, at level Warn, for each request that the middleware has
// refused, and for each response that broke off:
// method, route, status, reason, and the key with its id hashed as in the lines of
// idem.WithLogger. Requests that pass without a key get a line with their route's counts
// at the 1st, 10th, 100th and so on, or after an hour; for HeaderKey at level Info.
// The default is none.
func Logger(l *slog.Logger) Option { return func(c *config) { c.logger = l } }
