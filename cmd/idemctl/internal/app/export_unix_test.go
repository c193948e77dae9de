//go:build unix

package app

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

// PausedService serves a socket that never answers, and counts its requests. Commands give up on it
// quickly, so the test must not be parallel.
func PausedService(t *testing.T, requests *atomic.Int64) (path string) {
	before := firstAnswerTime
	t.Cleanup(func() { firstAnswerTime = before })
	firstAnswerTime = 50 * time.Millisecond
	return slowService(t, func(_ int64, r *http.Request) {
		requests.Add(1)
		<-r.Context().Done()
	})
}
