package idemrpc

import (
	"fmt"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/idembolt/idem/internal/protocol"
)

// Domain is that of the google.rpc.ErrorInfo in every answer that is not the handler's.
const Domain = "idem"

// Reasons in the google.rpc.ErrorInfo. They are names and do not change.
const (
	ReasonKeyMissing  = "KEY_MISSING"         // INVALID_ARGUMENT: no key where one is required
	ReasonKeyInvalid  = "KEY_INVALID"         // INVALID_ARGUMENT: the key breaks a rule
	ReasonScope       = "SCOPE"               // INVALID_ARGUMENT: the scope function refused the call
	ReasonAnonymous   = "CREDENTIALS_MISSING" // UNAUTHENTICATED: the call has none of Config.Credentials
	ReasonMismatch    = "MISMATCH"            // INVALID_ARGUMENT, with BadRequest: the key was used with another request
	ReasonInProgress  = "IN_PROGRESS"         // ABORTED, with RetryInfo: the first call is still being worked on
	ReasonInterrupted = "INTERRUPTED"         // FAILED_PRECONDITION, or ABORTED if a retry may get another answer
	ReasonFailed      = "FAILED"              // FAILED_PRECONDITION: settled as failed by hand
	ReasonNotKept     = "RESPONSE_NOT_KEPT"   // ALREADY_EXISTS: done, but the reply cannot be repeated
	ReasonUnavailable = "UNAVAILABLE"         // UNAVAILABLE, with RetryInfo: the store cannot be used now
	ReasonStream      = "STREAM"              // UNIMPLEMENTED: the method is a stream that keys do not guard
	ReasonUnreadable  = "UNREADABLE"          // INTERNAL: the record holds something else than a reply
	ReasonInternal    = "INTERNAL"            // INTERNAL: the service is set up wrongly
)

func codeOf(why protocol.Refusal) code.Code {
	switch why.Code {
	case protocol.CodeKeyMissing, protocol.CodeKeyInvalid, protocol.CodeScope, protocol.CodeMismatch:
		return code.Code_INVALID_ARGUMENT
	case protocol.CodeAnonymous:
		return code.Code_UNAUTHENTICATED
	case protocol.CodeInProgress:
		return code.Code_ABORTED
	case protocol.CodeInterrupted:
		if why.Retryable {
			return code.Code_ABORTED
		}
		return code.Code_FAILED_PRECONDITION
	case protocol.CodeFailed:
		return code.Code_FAILED_PRECONDITION
	case protocol.CodeNotKept:
		return code.Code_ALREADY_EXISTS
	case protocol.CodeUnavailable:
		return code.Code_UNAVAILABLE
	case protocol.CodeStream:
		return code.Code_UNIMPLEMENTED
	}
	return code.Code_INTERNAL
}

// statusOf is the status for a reason that other protocols know, too.
func statusOf(why protocol.Refusal) *statuspb.Status {
	info := &errdetails.ErrorInfo{
		Reason: strings.ToUpper(strings.ReplaceAll(string(why.Code), "-", "_")), Domain: Domain,
		Metadata: map[string]string{"retryable": fmt.Sprint(why.Retryable)},
	}
	st := &statuspb.Status{Code: int32(codeOf(why)), Message: why.Detail}
	var bad errdetails.BadRequest
	if len(why.Parts) > 0 {
		names := make([]string, len(why.Parts))
		for i, part := range why.Parts {
			name, isField := strings.CutPrefix(part, fieldPart)
			if names[i] = name; isField {
				bad.FieldViolations = append(bad.FieldViolations, &errdetails.BadRequest_FieldViolation{
					Field: name, Reason: ReasonMismatch, Description: "differs from the first request with this key",
				})
			}
		}
		info.Metadata["differs"] = strings.Join(names, ", ")
		st.Message += " It differs in " + info.Metadata["differs"] + "."
	}
	st.Details = appendDetail(st.Details, info)
	if len(bad.FieldViolations) > 0 {
		st.Details = appendDetail(st.Details, &bad)
	}
	if why.RetryAfter > 0 {
		st.Details = appendDetail(st.Details, &errdetails.RetryInfo{RetryDelay: durationpb.New(why.RetryAfter)})
	}
	return st
}

func appendDetail(details []*anypb.Any, m proto.Message) []*anypb.Any {
	detail, err := anypb.New(m)
	if err != nil {
		panic(err) // texts and numbers always encode
	}
	return append(details, detail)
}

// RetryDelay returns the google.rpc.RetryInfo of a status: that there is one says that the server wants the call again.
func RetryDelay(st *statuspb.Status) (delay time.Duration, ok bool) {
	var info errdetails.RetryInfo
	for _, detail := range st.GetDetails() {
		if detail.MessageIs(&info) && detail.UnmarshalTo(&info) == nil {
			return info.GetRetryDelay().AsDuration(), true
		}
	}
	return 0, false
}

// reasonOf returns the ErrorInfo of this package in a status, or nil.
func reasonOf(st *statuspb.Status) *errdetails.ErrorInfo {
	for _, detail := range st.GetDetails() {
		info := new(errdetails.ErrorInfo)
		if detail.MessageIs(info) && detail.UnmarshalTo(info) == nil && info.GetDomain() == Domain {
			return info
		}
	}
	return nil
}
