package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
)

// loadCertificates adds the files that the URL names to config. The parameters are named after the options of redis-cli.
func loadCertificates(config *tls.Config, query url.Values) error {
	if query.Has("cacert") {
		authorities, err := readPEM(query.Get("cacert"))
		if err != nil {
			return fmt.Errorf("cacert: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		found := config.RootCAs.AppendCertsFromPEM(authorities)
		if !found {
			return errors.New("cacert contains no certificate: specify the certificate of the CA that signed the server's")
		}
	}
	switch {
	case query.Has("cert"):
		pair, err := readKeyPair(query.Get("cert"), cmp.Or(query.Get("key"), query.Get("cert")))
		if err != nil {
			return err
		}
		config.Certificates = []tls.Certificate{pair}
	case query.Has("key"):
		return errors.New("key requires a client certificate: add cert=FILE to the URL")
	}
	return nil
}

func readKeyPair(certPath, keyPath string) (tls.Certificate, error) {
	cert, err := readPEM(certPath)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cert: %w", err)
	}
	key, err := readPEM(keyPath)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("key: %w", err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return pair, fmt.Errorf("cert must name a client certificate, and key its private key without a passphrase: %w", err)
	}
	return pair, nil
}

// readPEM normalizes line endings and drops byte order marks, each of which would hide the block after it.
func readPEM(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text = []byte(strings.NewReplacer("\uFEFF", "", "\r\n", "\n", "\r", "\n").Replace(string(text)))
	if block, _ := pem.Decode(text); block == nil {
		return nil, fmt.Errorf("%s is not a PEM file: it must be UTF-8 text, with unindented BEGIN and END lines around base64 data", path)
	}
	return text, nil
}

// explainTLS names the parameters that a failed connection may need. config is nil without TLS.
func explainTLS(err error, config *tls.Config) error {
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%w (specify the server's CA with cacert=FILE in the URL)", err)
	case config == nil || !endedByServer(err):
		return err
	case len(config.Certificates) == 0:
		return fmt.Errorf("%w (by default, Redis requires a client certificate: add cert=FILE&key=FILE to the URL)", err)
	default:
		return fmt.Errorf("%w (check that the client certificate in cert is valid, and that the server trusts its CA)", err)
	}
}

// endedByServer reports a TLS alert or a closed connection. In TLS 1.3, a server rejects a certificate after the client has finished
// its handshake, so the client's first write can fail before it reads the alert.
func endedByServer(err error) bool {
	network, ok := errors.AsType[*net.OpError](err)
	return ok && network.Op == "remote error" ||
		errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// dialTLS accepts a certificate for the node's own name, or for the first host of the URL: nodes that Sentinel or a Cluster announces
// by their addresses often share that one.
func dialTLS(ctx context.Context, address string, dialer *net.Dialer, config *tls.Config) (conn net.Conn, err error) {
	host, _, _ := net.SplitHostPort(address) // dialing reports a malformed one
	names := slices.Compact([]string{host, config.ServerName})
	if net.ParseIP(host) != nil {
		slices.Reverse(names)
	}
	for _, name := range names {
		named := config.Clone()
		named.ServerName = name
		conn, err = (&tls.Dialer{NetDialer: dialer, Config: named}).DialContext(ctx, "tcp", address)
		if !errors.As(err, new(x509.HostnameError)) {
			break
		}
	}
	return conn, err
}
