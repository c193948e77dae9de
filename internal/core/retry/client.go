package retry

import (
	"errors"
	"reflect"
	"syscall"
)

// This file recognizes the errors of HTTP, gRPC and Connect clients, and those that prove that no
// request has left. It uses their exported names, because the core imports none of these packages.

// provesUnsent reports whether err itself shows that no server has processed the request.
func provesUnsent(err error) bool {
	if _, ok := err.(NetError); ok { //nolint:errorlint // one link at a time
		switch operation(err) {
		case "parse", "dial", "proxyconnect", "socks connect":
			return true
		case "read", "write":
			return errors.Is(err, syscall.ECONNREFUSED) // UDP reports a refusal only now
		}
	}
	t := reflect.TypeOf(err)
	return isType(t, "net", "DNSError") || isType(t, "crypto/tls", "CertificateVerificationError") || isRefusedStream(err)
}

// isRequestError recognizes a *url.Error, which net/http returns for every failed request.
func isRequestError(err error) bool { return isType(reflect.TypeOf(err), "net/url", "Error") }

// isType reports whether t is the named type, or a pointer to it.
func isType(t reflect.Type, pkg, name string) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Name() == name && t.PkgPath() == pkg
}
