package idemrpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// Mode says how the calls of a method are guarded.
type Mode int

const (
	// Default is what a method gets that Config.Methods says nothing of. A unary one is as Require, unless its proto
	// declares an idempotency_level: it needs no guard then. A stream passes without a key, and is refused with one,
	// since its client relies on what it would not get. Services of gRPC itself (grpc.health, grpc.reflection, …) pass.
	Default Mode = iota
	// Require refuses calls without a key. A stream is guarded by its first message: later ones are not compared, and a
	// repeat is sent all that the first call was sent.
	Require
	// Allow is Require, but calls without a key run without protection, and are counted.
	Allow
	// Pass leaves the calls alone, also those with a key.
	Pass
)

// Call is what is known of a call before its messages are looked at.
type Call struct {
	// Method is its full name, "/payments.v1.Payments/Charge".
	Method string
	// Header is the metadata of the request, by canonical name.
	Header http.Header
	// Caller is the name in the certificate that the client has shown and the server has verified, or "". It is the SPIFFE
	// ID, else the subject, else the alternative names, as in "san:dns=a.example&dns=b.example".
	Caller string
	// Stream is false for a unary call.
	Stream bool
	// Safe says that the protocol has declared the call idempotent, as Connect does for GET.
	Safe bool

	desc      protoreflect.MethodDescriptor // see descriptor
	hasLooked bool
}

// Config says how calls are guarded. It needs Scope or Credentials. By default it guards every unary
// method that is not declared idempotent, with the policy of the guard.
type Config struct {
	// Methods says how methods are guarded: by full name, as generated constants have it; all unary ones of a service by
	// "/payments.v1.Payments/"; and all other unary ones by "/". The most exact name counts.
	Methods map[string]Mode
	// Scope says who is asking and for which operation: see idem.Key.Scope. A call it returns an
	// error for is refused; the error's text stays in the service. It may be called concurrently.
	// Nil means the method and Call.Caller.
	//
	// A key under another scope is new, so retries of earlier calls run again after Scope is set or
	// changed. Choose it before the first deployment.
	Scope func(context.Context, *Call) (string, error)
	// Credentials names metadata that repeats are compared by, for a scope that does not say which
	// client is asking: see idemhttp.Credentials. Without a Scope it must not be nil. An empty list
	// is for a service with one caller, or one whose callers all have a Call.Caller. Changing the
	// list can make retries of earlier calls mismatch until their records expire.
	//
	// A guarded call that has none of the listed metadata gets UNAUTHENTICATED, unless it has a
	// Call.Caller, which is then compared instead. Add "none" to admit anonymous callers, who count
	// as one and can get each other's replies. Stored calls still match after you add it.
	Credentials []string
	// RequireUUID rejects keys that are not UUIDs, and stores the others in lower case. Turning it
	// on or off therefore makes earlier keys with capitals new, and their retries run again.
	RequireUUID bool
	// Policy is that of these calls, or nil for that of the guard.
	Policy *idem.Policy
	// Classify says what an error of a handler means for the key, unless it is marked with idem.Permanent, idem.Unknown or
	// idem.Retryable. If it is nil or returns 0, that goes by the status: see docs/rpc.md.
	Classify idem.Classifier
	// StoreHeaders names metadata of replies, headers and trailers, that is repeated. The default is none: what describes
	// a reply is in its messages, and what is beside them may belong to one client.
	StoreHeaders []string
	// MaxReply is how many bytes of messages are stored of a reply. Of a larger one a repeat is only told that it was sent.
	// 0 means 4 MiB, as much as gRPC receives; a negative number stores none, for methods that hand out secrets.
	MaxReply int
	// MaxWait bounds how long a call with the metadata "prefer: wait=10" may wait for an earlier
	// one; that wait ends before its deadline. 0 means 30 seconds. A negative duration ignores that
	// metadata, but a guard's idem.WithWait still applies.
	MaxWait time.Duration
	// HandlerTimeout bounds the context of a handler, which ends neither with the client's deadline nor when it hangs up:
	// the retry gets what became of it. 0 means 5 minutes.
	HandlerTimeout time.Duration
	// FailOpen runs handlers without protection while the store cannot be used. A repeat then does the work again.
	FailOpen bool
	// OnAnswer is called with what became of the key of every call that was not left alone. It must be quick and safe for
	// concurrent use. Nil calls nothing.
	OnAnswer func(context.Context, *Call, idemhttp.Status)
}

// maxReplyLimit leaves room for a status and for metadata.
const maxReplyLimit = idem.MaxValueBytes - 1<<20

var errNoCaller = errors.New(`no caller identity specified, so one caller could get another's reply: set Config.Scope, ` +
	`or Config.Credentials to the metadata that identifies a caller, or to []string{} for one caller or gRPC client certificates; ` +
	`[]string{"Authorization", "Cookie", "none"} matches the calls that earlier versions stored`)

// complete returns the configuration with its defaults written out, or an error that names the field.
func (c Config) complete() (Config, error) {
	for name, mode := range c.Methods {
		if name == "" || name[0] != '/' || mode < Default || mode > Pass {
			return c, fmt.Errorf(`Methods: %q: %d is not a mode for a name like "/payments.v1.Payments/Charge"`, name, mode)
		}
	}
	if err := checkExceptions(c.Methods); err != nil {
		return c, fmt.Errorf("Methods: %w", err)
	}
	if c.Credentials == nil && c.Scope == nil {
		return c, errNoCaller
	}
	c.StoreHeaders = slices.Clone(c.StoreHeaders)
	for i, name := range c.StoreHeaders {
		name = http.CanonicalHeaderKey(name)
		if err := (idemhttp.Response{Status: http.StatusOK, Header: http.Header{name: nil}}).Validate(); err != nil {
			return c, fmt.Errorf("StoreHeaders: %w", err)
		}
		c.StoreHeaders[i] = name
	}
	if c.MaxReply == 0 {
		c.MaxReply = 4 << 20
	}
	if c.MaxWait == 0 {
		c.MaxWait = 30 * time.Second
	}
	if c.HandlerTimeout == 0 {
		c.HandlerTimeout = 5 * time.Minute
	}
	switch {
	case c.MaxReply > maxReplyLimit:
		return c, fmt.Errorf("MaxReply: must be at most %d bytes, it is %d", maxReplyLimit, c.MaxReply)
	case c.HandlerTimeout < 0:
		return c, errors.New("HandlerTimeout: must not be negative")
	case c.Policy != nil:
		return c, c.Policy.Validate()
	}
	return c, nil
}
