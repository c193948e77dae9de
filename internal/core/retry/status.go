package retry

import (
	"reflect"
	"strings"
)

// This file recognizes the errors of gRPC and Connect clients. It uses their exported names, because
// the core imports neither.

// These codes of gRPC and Connect can follow the work, because a client also makes them itself.
const (
	codeCanceled         = 1
	codeDeadlineExceeded = 4
	codeInternal         = 13
	codeUnavailable      = 14
)

const retryInfo = "google.rpc.RetryInfo"

// status is what an error of gRPC or Connect reports. The zero value stands for any other error.
type status struct {
	code         uint64
	invitesRetry bool // it has RetryInfo
}

// leavesOpen reports whether the server may have done the work.
func (s status) leavesOpen() bool {
	switch s.code {
	case codeCanceled, codeDeadlineExceeded, codeInternal:
		return true
	case codeUnavailable:
		return !s.invitesRetry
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
	if isType(v.Type(), "connectrpc.com/connect", "Error") {
		s := status{code: result(v.MethodByName("Code")).Uint()}
		for _, detail := range result(v.MethodByName("Details")).Seq2() {
			s.invitesRetry = s.invitesRetry || result(detail.MethodByName("Type")).String() == retryInfo
		}
		return s
	}
	get := v.MethodByName("GRPCStatus")
	if !get.IsValid() || !returnsGRPCStatus(get.Type()) {
		return status{}
	}
	grpc := result(get) // its methods accept nil
	s := status{code: result(grpc.MethodByName("Code")).Uint()}
	for _, detail := range result(result(grpc.MethodByName("Proto")).MethodByName("GetDetails")).Seq2() {
		s.invitesRetry = s.invitesRetry || strings.HasSuffix(result(detail.MethodByName("GetTypeUrl")).String(), "/"+retryInfo)
	}
	return s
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
