package idemconnect

import (
	"context"
	"errors"
	"io"
	"net"
	"os"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connectproto"
	statuspb "google.golang.org/genproto/googleapis/rpc/status"

	"github.com/idembolt/idem/internal/core/retry"
)

// asError returns the first *connect.Error in err, or nil.
func asError(err error) *connect.Error {
	e, _ := errors.AsType[*connect.Error](err)
	return e
}

// sentStatusOf is the status that Connect makes of a handler's error. It sends only the text of a
// *connect.Error that the handler has made itself, so a replay must not reveal any other.
func sentStatusOf(err error) *statuspb.Status {
	code := connect.CodeUnknown
	switch e := asError(err); {
	case e.IsRemote():
		code = connect.CodeInternal
	case e != nil:
		return statusOf(e)
	case errors.Is(err, context.Canceled):
		code = connect.CodeCanceled
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		code = connect.CodeDeadlineExceeded
	}
	return &statuspb.Status{Code: int32(code)}
}

// receivedStatusOf is the status of an error that a client has got. Connect has several codes for a connection that broke
// before the reply had come; all of them mean that the server may have it.
func receivedStatusOf(err error) *statuspb.Status {
	st := statusOf(asError(err))
	if _, broken := errors.AsType[*net.OpError](err); broken || errors.Is(err, io.ErrUnexpectedEOF) {
		st.Code = int32(connect.CodeUnavailable)
	}
	return st
}

// statusOf returns UNKNOWN for nil.
func statusOf(e *connect.Error) *statuspb.Status {
	st := &statuspb.Status{Code: int32(e.Code()), Message: e.Message()}
	for _, d := range e.Details() {
		st.Details = append(st.Details, connectproto.ErrorDetailToAny(d))
	}
	return st
}

// errorOf is statusOf the other way round, and nil for a status that is none or no error.
func errorOf(st *statuspb.Status) error {
	if st.GetCode() == 0 {
		return nil
	}
	e := connect.NewError(connect.Code(st.GetCode()), st.GetMessage())
	for _, packed := range st.GetDetails() {
		if d, err := connectproto.NewErrorDetail(packed); err == nil { // an Any is taken as it is
			e = e.WithDetail(d)
		}
	}
	return e
}

// isServersAnswer reports whether the server has sent err. Connect also marks the errors of its
// transport as remote, but only those have a cause.
func isServersAnswer(err error) bool {
	e := asError(err)
	return e.IsRemote() && e.Unwrap() == nil
}

// fromServer lets idem.Classify see that a send limit in err is the server's, which follows the
// work. The client reports its own limit in the same words. Other errors are returned unchanged.
func fromServer(err error) error {
	if e := asError(err); !retry.IsSendLimit(uint32(e.Code()), e.Message()) || !isServersAnswer(err) {
		return err
	}
	return alsoMatching(err, retry.ErrAnswerTooLarge)
}
