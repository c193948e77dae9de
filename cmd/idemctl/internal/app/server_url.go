package app

import (
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// isConnectionString reports whether db was meant for a database server, even if it is malformed.
func isConnectionString(db string) bool {
	return strings.ContainsAny(db, ":=") &&
		regexp.MustCompile(`(?is)^[^/]{2,}://|^\s*(postgres(ql)?|rediss?)(:/|(:|//).*@)|(^|[\s?&;,])password\s*=`).MatchString(db)
}

// parseServerURL rejects any URL in which part of a password could pass for a host, database or parameter, because
// drivers and servers quote those in errors. Its own errors quote nothing.
func parseServerURL(text string) (*url.URL, error) {
	scheme, rest, _ := strings.Cut(text, "://")
	if !slices.Contains([]string{"postgres", "postgresql", "redis", "rediss"}, strings.ToLower(scheme)) {
		return nil, errors.New("the store's URL must start with postgres://, postgresql://, redis:// or rediss://")
	}
	malformed := errors.New("the store's URL is malformed: write SCHEME://USER:PASSWORD@HOST:PORT/DATABASE?NAME=VALUE and percent-encode special characters")
	u, err := url.Parse(text)
	if err != nil || strings.Contains(rest, "#") || strings.ContainsAny(u.Path, "=:@") ||
		strings.Contains(u.Host, "=") || strings.Contains(u.RawQuery, "@") {
		return nil, malformed
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, malformed
	}
	for name, values := range query {
		freeText := name == "options" || strings.HasSuffix(name, "password")
		if !freeText && (slices.Contains(values, "") || strings.Contains(strings.Join(values, ""), "=")) {
			return nil, malformed
		}
	}
	if _, has := u.User.Password(); !has && u.User != nil && isRedis(u) {
		u.User = url.UserPassword("", u.User.Username()) // as in redis-cli
	}
	if u.Host == "" && u.Path == "" {
		u.Path = "/" // String would drop the slashes
	}
	return u, nil
}

func isRedis(u *url.URL) bool { return strings.HasPrefix(u.Scheme, "redis") }

// publicParameters select a store or protect the connection to it, and hold no secret.
const publicParameters = "host hostaddr port user dbname database service servicefile passfile schema target_session_attrs " +
	"sslmode sslrootcert sslcert sslkey sslnegotiation channel_binding require_auth addr db master_set prefix replicas skip_verify session_timeout"

// publicURL names the same store without any password.
func publicURL(u url.URL) string {
	switch name := u.User.Username(); {
	case name == "":
		u.User = nil
	case isRedis(&u):
		u.User = url.UserPassword(name, "")
	default:
		u.User = url.User(name)
	}
	return KeepParameters(u, func(name string) bool { return slices.Contains(strings.Fields(publicParameters), name) })
}

// KeepParameters returns u with only the selected query parameters. It preserves their encoding, on which drivers disagree.
func KeepParameters(u url.URL, keep func(name string) bool) string {
	u.RawQuery = strings.Join(slices.DeleteFunc(strings.Split(u.RawQuery, "&"), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return !keep(name)
	}), "&")
	return u.String()
}

// hidePasswords is for errors that quote a URL given in the wrong place, such as an argument or --addr.
func hidePasswords(message string) string {
	return regexp.MustCompile(`(?i)((?:postgres|redis)\w*://[^\s:@/]*:)\S+(@)|(rediss?://)[^\s:]+(@)|([?&]\w*password=)[^\s"]+`).
		ReplaceAllString(message, "${1}${3}${5}xxxxx${2}${4}")
}
