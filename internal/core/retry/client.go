package retry

import (
	"crypto/tls"
	"errors"
	"net"
	"net/url"
	"reflect"
	"strings"
	"syscall"
)

// This file recognizes the errors with which an HTTP request fails before it leaves.

// isConnectFailure reports whether err itself is a failure to obtain a connection.
func isConnectFailure(err error) bool {
	switch e := err.(type) { //nolint:errorlint // one link at a time
	case *net.DNSError, *tls.CertificateVerificationError:
		return true
	case *net.OpError:
		switch e.Op {
		case "dial", "proxyconnect", "socks connect":
			return true
		case "read", "write":
			return errors.Is(e, syscall.ECONNREFUSED) // UDP reports a refusal only now
		}
	}
	return false
}

// isMalformedURL recognizes the error of url.Parse.
func isMalformedURL(err error) bool {
	e, ok := err.(*url.Error) //nolint:errorlint // one link at a time
	return ok && e.Op == "parse"
}

// isBadURL recognizes net/http's rejection of a URL that is not absolute HTTP. Only the text shows
// that: the URL does not, because a RoundTripper can serve any.
func isBadURL(err error) bool {
	text := err.Error()
	return strings.HasPrefix(text, "unsupported protocol scheme ") || text == "http: no Host in request URL"
}

// isTokenRefusal reports whether err itself is a token server's answer to golang.org/x/oauth2.
func isTokenRefusal(err error) bool {
	return isType(reflect.TypeOf(err), "golang.org/x/oauth2", "RetrieveError")
}

// isType reports whether t is the named type, or a pointer to it. It is for the packages that the
// core does not import.
func isType(t reflect.Type, pkg, name string) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Name() == name && t.PkgPath() == pkg
}

// rootCause returns the last error in the chain of err, or its first join.
func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}
