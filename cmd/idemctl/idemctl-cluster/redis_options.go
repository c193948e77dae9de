package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/redis/rueidis"
)

// redisOptions returns the options of a client for a URL.
func redisOptions(u url.URL) (rueidis.ClientOption, error) {
	// rueidis would take a list of hosts for one host, and replace a host without a port by the first.
	query := u.Query()
	hosts := strings.Split(strings.Join(append([]string{u.Host}, query["addr"]...), ","), ",")
	for i, host := range hosts {
		if _, _, err := net.SplitHostPort(host); err != nil {
			hosts[i] = net.JoinHostPort(strings.Trim(host, "[]"), "6379")
		}
	}
	u.Host, query["addr"] = hosts[0], hosts[1:]
	u.Path, u.RawQuery = strings.TrimSuffix(u.Path, "/"), query.Encode()
	options, err := rueidis.ParseURL(u.String())
	if err != nil {
		return options, err
	}
	options.Password = cmp.Or(options.Password, query.Get("password"), os.Getenv("REDISCLI_AUTH"))
	options.Sentinel.TLSConfig, options.DisableCache = options.TLSConfig, true
	if options.Username == "" && options.Password != "" { // a Sentinel without a password accepts any for this user
		options.Sentinel.Username, options.Sentinel.Password = "default", options.Password
	}
	if options.TLSConfig != nil {
		options.DialCtxFn = dialTLS
	}
	return options, nil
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
