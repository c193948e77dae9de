package protocol

import (
	"errors"
	"slices"
	"time"

	"github.com/idembolt/idem"
)

// This file defines what clients are told in place of the answer of a handler. Adapters for HTTP and for RPC say it in
// the same words and under the same codes; each has a table of its own for the statuses that go with them.

// Code names a reason. Clients go by it, so codes do not change.
type Code string

// The reasons that adapters share.
const (
	CodeKeyMissing  Code = "key-missing"         // no key where one is required
	CodeKeyInvalid  Code = "key-invalid"         // the key breaks a rule
	CodeScope       Code = "scope"               // the scope function rejected the request
	CodeAnonymous   Code = "credentials-missing" // nothing identifies the caller
	CodeInProgress  Code = "in-progress"         // the first request is still being worked on
	CodeMismatch    Code = "mismatch"            // the key was used with another request
	CodeInterrupted Code = "interrupted"         // nobody knows whether the work was done
	CodeNotKept     Code = "response-not-kept"   // done, but the response cannot be repeated
	CodeFailed      Code = "failed"              // settled as failed by hand
	CodeUnreadable  Code = "unreadable"          // the record holds something else than a response
	CodeUnavailable Code = "unavailable"         // the store cannot be used now
	CodeInternal    Code = "internal"            // the service is set up wrongly
	CodeStream      Code = "stream"              // RPC: the method is a stream that keys do not guard
)

// KeyStatus is what the reason says of the key: the value of the Idempotency-Status header.
func (c Code) KeyStatus() string {
	switch c {
	case CodeInProgress, CodeMismatch, CodeInterrupted:
		return string(c)
	case CodeNotKept, CodeFailed, CodeUnreadable:
		return "replayed"
	}
	return "ignored"
}

// Refusal is one reason in words. Its text never quotes the request, a record or an error of the store.
type Refusal struct {
	Code   Code
	Title  string
	Detail string
	// Retryable says whether the same request with the same key may get another answer later without somebody's help.
	Retryable bool
	// RetryAfter is when to ask again, or 0.
	RetryAfter time.Duration
	// Parts names what differs, for CodeMismatch.
	Parts []string
}

// CredentialsPart is the part of a fingerprint that identifies the caller.
const CredentialsPart = "credentials"

// CertificatePart names the client certificate of a caller without credentials. Older records lack
// this part, so it is compared only with a record that has it.
const CertificatePart = "certificate"

// storeRetryAfter is when to try again while the store cannot be used: nobody knows when it will be back.
const storeRetryAfter = 5 * time.Second

// Refuse reports why idem.Do has neither run the function nor found a finished record. The pace is asked how long the running
// attempt of an operation still needs; failsClosed is what the policy does about interrupted keys.
func Refuse(err error, p *Pace, operation string, failsClosed bool) Refusal {
	var running *idem.InProgressError
	var mismatch *idem.MismatchError
	switch {
	case errors.As(err, &running):
		return Refusal{
			Code: CodeInProgress, Title: "Request in progress", Retryable: true,
			Detail:     "An earlier request with this key is still in progress. Send the same request again later.",
			RetryAfter: p.Remaining(operation, time.Since(running.Record.StartedAt), running.RetryAfter),
		}
	case errors.As(err, &mismatch):
		parts := mismatch.Parts
		if slices.Contains(parts, CredentialsPart) || slices.Contains(parts, CertificatePart) {
			parts = []string{CredentialsPart} // somebody else learns nothing about the request
		}
		return Refusal{
			Code: CodeMismatch, Title: "Idempotency key reused", Parts: parts,
			Detail: "This key was used before with another request. This one was not executed.",
		}
	case errors.Is(err, idem.ErrInterrupted):
		return Refusal{
			Code: CodeInterrupted, Title: "Outcome unknown", Retryable: !failsClosed,
			Detail: "An earlier request with this key was interrupted and it is not known whether its work was done. It is not done again.",
		}
	case errors.Is(err, idem.ErrInvalidKey), errors.Is(err, idem.ErrInvalidInput), errors.Is(err, idem.ErrInvalidPolicy):
		return RefuseSetup() // the key's id was checked: the scope is at fault
	}
	return RefuseStore()
}

// MayFailOpen tells a store that cannot be used from a record that is there, but cannot be read or has moved to another
// store: its work must not be done again.
func MayFailOpen(err error) bool {
	return !errors.Is(err, idem.ErrCorrupt) && !errors.Is(err, idem.ErrFormat) && !errors.Is(err, idem.ErrElsewhere)
}

// RefuseKey rejects a key that was sent under this name.
func RefuseKey(name string, err *idem.KeyError) Refusal {
	r := Refusal{Code: CodeKeyInvalid, Title: "Idempotency key invalid", Detail: name + ": " + err.Detail + ". Nothing was done."}
	if err.Reason == idem.RejectMissing {
		r.Code, r.Title = CodeKeyMissing, "Idempotency key missing"
	}
	return r
}

// RefuseScope rejects a request whose scope cannot be determined.
func RefuseScope() Refusal {
	return Refusal{
		Code: CodeScope, Title: "Sender unknown",
		Detail: "The request does not identify its sender. Nothing was done.",
	}
}

// RefuseAnonymous rejects a request that Credentials.Identify does not admit.
func RefuseAnonymous() Refusal {
	return Refusal{
		Code: CodeAnonymous, Title: "Credentials missing",
		Detail: "The request has none of the credentials by which this service identifies its callers. Nothing was done.",
	}
}

// RefuseNotKept answers a duplicate whose work was done and whose response was not kept.
func RefuseNotKept() Refusal {
	return Refusal{
		Code: CodeNotKept, Title: "Done, response not kept",
		Detail: "The request was executed before. Its response was not kept and cannot be sent again.",
	}
}

// RefuseFailed answers a duplicate of a request that an operator has resolved as failed.
func RefuseFailed() Refusal {
	return Refusal{
		Code: CodeFailed, Title: "Settled as failed",
		Detail: "An earlier request with this key was interrupted and was resolved as failed. Use a new key to try again.",
	}
}

// RefuseUnreadable answers a duplicate whose record was not written by the same adapter.
func RefuseUnreadable() Refusal {
	return Refusal{
		Code: CodeUnreadable, Title: "Stored response unreadable",
		Detail: "The key was used before, but not for a response that can be sent again. It is not done again.",
	}
}

// RefuseSetup answers where the service is at fault.
func RefuseSetup() Refusal {
	return Refusal{Code: CodeInternal, Title: "Service set up wrongly", Detail: "The request could not be given a key. Nothing was done."}
}

// RefuseStream rejects a key where it would not be heeded.
func RefuseStream() Refusal {
	return Refusal{
		Code: CodeStream, Title: "Stream not guarded",
		Detail: "This method is a stream, and idempotency keys do not guard it. Nothing was done.",
	}
}

// RefuseStore answers while the store cannot be used.
func RefuseStore() Refusal {
	return Refusal{
		Code: CodeUnavailable, Title: "Idempotency unavailable", Retryable: true,
		Detail: "The service cannot currently determine whether the request was executed before. Nothing was done.", RetryAfter: storeRetryAfter,
	}
}
