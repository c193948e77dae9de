package retry

import (
	"errors"
	"reflect"
	"strings"
)

// This file recognizes the errors of gRPC and Connect clients. It uses their exported names, because
// the core imports neither.

// These codes of gRPC and Connect can follow the work, because a client also makes them itself.
const (
	codeCanceled          = 1
	codeDeadlineExceeded  = 4
	codeResourceExhausted = 8
	codeInternal          = 13
	codeUnavailable       = 14
)

// status is what an error of gRPC or Connect reports. The zero value stands for any other error.
type status struct {
	code        uint64
	unprocessed bool // it has RetryInfo, or the client had no valid URL
	tooLarge    bool // the answer exceeded a size limit
}

// leavesOpen reports whether the server may have done the work.
func (s status) leavesOpen() bool {
	switch s.code {
	case codeCanceled, codeDeadlineExceeded, codeInternal:
		return true
	case codeUnavailable:
		return !s.unprocessed
	case codeResourceExhausted:
		return s.tooLarge
	}
	return false
}

// statusOf returns the status of err itself. Each MethodByName has a constant argument, because the
// linker would otherwise keep every exported method of the program.
func statusOf(err error) status {
	v := reflect.ValueOf(err)
	if v.Kind() == reflect.Pointer && v.IsNil() {
		return status{}
	}
	var s status
	switch get := v.MethodByName("GRPCStatus"); {
	case isType(v.Type(), "connectrpc.com/connect", "Error"):
		s = connectV1Status(v)
	case isType(v.Type(), "connectrpc.com/connect/v2", "Error"):
		s = connectV2Status(v)
	case get.IsValid() && returnsGRPCStatus(get.Type()):
		s = grpcStatus(result(get))
	}
	s.tooLarge = s.code == codeResourceExhausted && (s.tooLarge || errors.Is(err, ErrAnswerTooLarge))
	return s
}

func connectV1Status(err reflect.Value) status {
	s := status{code: codeOf(err), tooLarge: reportsLargeAnswer(messageOf(err), connectSendLimit)}
	for _, detail := range result(err.MethodByName("Details")).Seq2() {
		if !detail.IsNil() && isRetryInfo(result(detail.MethodByName("Type"))) {
			s.unprocessed = true
		}
	}
	return s
}

func connectV2Status(err reflect.Value) status {
	message := messageOf(err)
	s := status{code: codeOf(err), tooLarge: reportsLargeAnswer(message, connectSendLimit)}
	s.unprocessed = strings.HasPrefix(message, "invalid base URL: ") // v1 wraps the parser's error
	for _, detail := range result(err.MethodByName("Details")).Seq2() {
		if !detail.IsNil() && isRetryInfo(detail.Elem().FieldByName("Type")) {
			s.unprocessed = true
		}
	}
	return s
}

// grpcStatus reads a *status.Status, whose methods accept nil.
func grpcStatus(st reflect.Value) status {
	s := status{code: codeOf(st), tooLarge: reportsLargeAnswer(messageOf(st), grpcSendLimit)}
	for _, detail := range result(result(st.MethodByName("Proto")).MethodByName("GetDetails")).Seq2() {
		if isRetryInfo(result(detail.MethodByName("GetTypeUrl"))) {
			s.unprocessed = true
		}
	}
	return s
}

func codeOf(v reflect.Value) uint64    { return result(v.MethodByName("Code")).Uint() }
func messageOf(v reflect.Value) string { return result(v.MethodByName("Message")).String() }

// isRetryInfo accepts the name or the URL of a type.
func isRetryInfo(name reflect.Value) bool {
	return strings.HasSuffix("/"+name.String(), "/google.rpc.RetryInfo")
}

// returnsGRPCStatus does not name the package of gRPC's Status, because that is an internal one.
func returnsGRPCStatus(method reflect.Type) bool {
	if method.NumIn() != 0 || method.NumOut() != 1 || method.Out(0).Kind() != reflect.Pointer {
		return false
	}
	t := method.Out(0).Elem()
	return t.Name() == "Status" && strings.HasPrefix(t.PkgPath(), "google.golang.org/grpc/")
}

func result(getter reflect.Value) reflect.Value { return getter.Call(nil)[0] }
