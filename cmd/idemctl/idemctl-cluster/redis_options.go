package main

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"os"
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
	if options.Password != "" { // a Sentinel without a password accepts any for this user
		options.Sentinel.Username, options.Sentinel.Password = "default", options.Password
	}
	if options.TLSConfig != nil {
		options.DialCtxFn = dialTLS
		return options, loadCertificates(options.TLSConfig, query)
	}
	if query.Has("cacert") || query.Has("cert") || query.Has("key") {
		return options, errors.New("cacert, cert and key require TLS: start the URL with rediss://")
	}
	return options, nil
}
