package protocol

import "net/http"

// FreeingStatuses returns the default of idemhttp.FreeOn in ascending order: the statuses that reject a request before
// any work is done.
func FreeingStatuses() []int {
	return []int{
		http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired, http.StatusRequestTimeout,
		http.StatusTooEarly, http.StatusTooManyRequests, http.StatusServiceUnavailable,
	}
}
