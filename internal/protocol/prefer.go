package protocol

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

// PreferredWait reads the wait preference of RFC 7240, bounded by limit. A
// request without one, or with one that cannot be read, does not wait:
// preferences are hints and never an error.
func PreferredWait(h http.Header, limit time.Duration) time.Duration {
	for _, line := range h.Values("Prefer") {
		for preference := range strings.SplitSeq(line, ",") {
			preference, _, _ = strings.Cut(preference, ";")
			name, value, _ := strings.Cut(preference, "=")
			if !strings.EqualFold(strings.TrimSpace(name), "wait") {
				continue
			}
			seconds, err := strconv.ParseUint(strings.Trim(value, " \t\""), 10, 32)
			if err != nil {
				return 0
			}
			return min(time.Duration(seconds)*time.Second, limit)
		}
	}
	return 0
}

// TraceID returns a copy of the trace id in a W3C traceparent header, or "".
func TraceID(h http.Header) string {
	header := h.Get("Traceparent")
	if len(header) < 55 || header[2] != '-' || header[35] != '-' {
		return ""
	}
	id := header[3:35]
	for _, c := range []byte(id) {
		if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return ""
		}
	}
	return strings.Clone(id)
}
