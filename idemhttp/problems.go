package idemhttp

import (
	"encoding/hex"
	"net/http"
	"strings"

	"github.com/idembolt/idem/internal/protocol"
)

// problemOf is the problem for a reason that other protocols know, too.
func problemOf(why protocol.Refusal) *Problem {
	return &Problem{
		Type: problemType + string(why.Code), Title: why.Title, Status: httpStatusOf(why.Code), Detail: why.Detail,
		Retryable: why.Retryable, RetryAfter: why.RetryAfter, Parts: why.Parts,
	}
}

func httpStatusOf(code protocol.Code) int {
	switch code {
	case protocol.CodeKeyMissing, protocol.CodeKeyInvalid, protocol.CodeScope:
		return http.StatusBadRequest
	case protocol.CodeAnonymous:
		return http.StatusUnauthorized
	case protocol.CodeInProgress, protocol.CodeInterrupted, protocol.CodeNotKept, protocol.CodeFailed:
		return http.StatusConflict
	case protocol.CodeMismatch:
		return http.StatusUnprocessableEntity
	case protocol.CodeUnavailable:
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

func notKeptProblem(r *Response) *Problem {
	p := problemOf(protocol.RefuseNotKept())
	if r == nil {
		return p
	}
	p.Original = &Original{Status: r.Status, Location: r.Header.Get("Location"), Length: r.Length}
	if r.SHA256 != [32]byte{} {
		p.Original.SHA256 = hex.EncodeToString(r.SHA256[:])
	}
	return p
}

func notAcceptableProblem(r *Response) *Problem {
	return &Problem{
		Type: ProblemNotAcceptable, Title: "Response has another coding", Status: http.StatusNotAcceptable,
		Detail:   "The request was executed before. Its response is stored in a content coding that this request does not accept.",
		Original: &Original{Status: r.Status, Location: r.Header.Get("Location"), ContentEncoding: strings.Join(codingsOf(r.Header), ", ")},
	}
}

func unreachableProblem() *Problem {
	return &Problem{
		Type: ProblemUnreachable, Title: "Service not reached", Status: http.StatusBadGateway, Retryable: true,
		Detail: "The service behind this address could not be reached. Nothing was done.",
	}
}

func brokenProblem(timeout, retryable bool) *Problem {
	if timeout {
		return &Problem{
			Type: ProblemUpstreamTimeout, Title: "Service too slow", Status: http.StatusGatewayTimeout, Retryable: retryable,
			Detail: "The service did not answer in time. It is not known whether the request was executed.",
		}
	}
	return &Problem{
		Type: ProblemUpstreamBroken, Title: "Connection to the service broke", Status: http.StatusBadGateway, Retryable: retryable,
		Detail: "The service was sent the request and gave no complete response. It is not known whether the request was executed.",
	}
}
