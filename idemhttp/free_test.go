package idemhttp_test

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// TestGivenUpIsUnknown: 408 and 503 are also what somebody answers who no longer
// waits for the work. Only with Retry-After do they say that there was none.
func TestGivenUpIsUnknown(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusRequestTimeout, http.StatusServiceUnavailable} {
		for _, free := range []bool{true, false} {
			var runs atomic.Int64
			server := serve(t, newGuard(t), func(w http.ResponseWriter, _ *http.Request) {
				runs.Add(1)
				if free {
					w.Header().Set("Retry-After", "1")
				}
				w.WriteHeader(status)
			})
			first, again := post(t, server, "/", "k", "{}"), post(t, server, "/", "k", "{}")
			require.Equal(t, status, first.status)
			if free {
				require.Equal(t, idemhttp.StatusReleased, first.said())
				require.EqualValues(t, 2, runs.Load())
				continue
			}
			require.Equal(t, idemhttp.StatusInterrupted, first.said())
			require.Equal(t, idemhttp.ProblemInterrupted, again.problem(t).Type)
			require.EqualValues(t, 1, runs.Load())
		}
	}
}

// TestTimeoutInside: http.TimeoutHandler answers 503 while the handler goes on and
// charges. The retry must not charge again.
func TestTimeoutInside(t *testing.T) {
	t.Parallel()
	var charges atomic.Int64
	let, charged := make(chan struct{}), make(chan struct{})
	slow := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		<-let
		charges.Add(1)
		w.WriteHeader(http.StatusCreated)
		close(charged)
	})
	server := serve(t, newGuard(t), http.TimeoutHandler(slow, time.Millisecond, "").ServeHTTP)
	first := post(t, server, "/", "k", "{}")
	require.Equal(t, http.StatusServiceUnavailable, first.status)
	require.Equal(t, idemhttp.StatusInterrupted, first.said())
	close(let)
	<-charged
	require.Equal(t, idemhttp.ProblemInterrupted, post(t, server, "/", "k", "{}").problem(t).Type)
	require.EqualValues(t, 1, charges.Load())
}

// TestRetryAfterOfOthers: only the handler itself knows that nothing was done, and only
// before its time is over.
func TestRetryAfterOfOthers(t *testing.T) {
	t.Parallel()
	busy := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }
	late := func(w http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
		w.Header().Set("Retry-After", "2") // the value set around it would not count as its own
		busy(w, r)
	}
	for name, handler := range map[string]http.HandlerFunc{"set around the middleware": busy, "set too late": late} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protected := protect(t, newGuard(t), handler, idemhttp.HandlerTimeout(20*time.Millisecond))
			server := start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Retry-After", "1")
				protected.ServeHTTP(w, r)
			}))
			require.Equal(t, idemhttp.StatusInterrupted, post(t, server, "/", "k", "{}").said())
			require.Equal(t, idemhttp.ProblemInterrupted, post(t, server, "/", "k", "{}").problem(t).Type)
		})
	}
}

// TestStatusOfAStream: what becomes of the key is said as far as the handler has said it.
func TestStatusOfAStream(t *testing.T) {
	t.Parallel()
	for said, fail := range map[idemhttp.Status]error{
		idemhttp.StatusReleased: errors.New("nothing done"), idemhttp.StatusInterrupted: idem.Unknown(errors.New("no answer")),
		idemhttp.StatusExecuted: idem.Permanent(errors.New("declined")),
	} {
		server := serve(t, newGuard(t), func(w http.ResponseWriter, r *http.Request) {
			idemhttp.Fail(r.Context(), fail)
			w.WriteHeader(http.StatusPaymentRequired)
			_ = http.NewResponseController(w).Flush()
		})
		require.Equal(t, said, post(t, server, "/", "k", "{}").said())
	}
}

// TestTimeoutOutside is where it belongs: the client is told to come back, the handler
// comes to its end and the retry gets its response.
func TestTimeoutOutside(t *testing.T) {
	t.Parallel()
	var charges atomic.Int64
	let := make(chan struct{})
	protected := protect(t, newGuard(t), func(w http.ResponseWriter, _ *http.Request) {
		<-let
		charges.Add(1)
		w.WriteHeader(http.StatusCreated)
	})
	server := start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limit := time.Millisecond
		if r.Header.Get("Prefer") != "" {
			limit = time.Minute
		}
		http.TimeoutHandler(protected, limit, "").ServeHTTP(w, r)
	}))
	require.Equal(t, http.StatusServiceUnavailable, post(t, server, "/", "k", "{}").status)
	close(let)
	again := post(t, server, "/", "k", "{}", "Prefer", "wait=30")
	require.Equal(t, http.StatusCreated, again.status)
	require.EqualValues(t, 1, charges.Load())
}

// TestGatewayTimeoutIsUnknown: a 504 never says that nothing was done, unless the
// service says that its own do.
func TestGatewayTimeoutIsUnknown(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		opts []idemhttp.Option
		said idemhttp.Status
	}{{nil, idemhttp.StatusInterrupted}, {[]idemhttp.Option{idemhttp.FreeOn(504)}, idemhttp.StatusReleased}} {
		server := serve(t, newGuard(t), func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusGatewayTimeout)
		}, tt.opts...)
		require.Equal(t, tt.said, post(t, server, "/", "k", "{}").said())
		require.Equal(t, tt.said, post(t, server, "/", "k", "{}").said())
	}
}

func TestFreeOn(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name     string
		free     []int
		status   int
		runs     int64
		said     idemhttp.Status // of the repeat
		repeated bool            // with the same status
	}{
		{"a bad signature", []int{400, 401}, 400, 2, idemhttp.StatusReleased, true},
		{"not named any more", []int{400}, 401, 1, idemhttp.StatusReplayed, true},
		{"none", nil, 429, 1, idemhttp.StatusReplayed, true},
		{"a server error that did nothing", []int{502}, 502, 2, idemhttp.StatusReleased, true},
		{"given up, named or not", nil, 503, 1, idemhttp.StatusInterrupted, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			var runs atomic.Int64
			server := serve(t, newGuard(t), func(w http.ResponseWriter, _ *http.Request) {
				runs.Add(1)
				w.WriteHeader(tt.status)
			}, idemhttp.FreeOn(tt.free...))
			require.Equal(t, tt.status, post(t, server, "/", "k", "{}").status)
			again := post(t, server, "/", "k", "{}")
			require.Equal(t, tt.said, again.said())
			require.Equal(t, tt.repeated, again.status == tt.status)
			require.Equal(t, tt.runs, runs.Load())
		})
	}
}

// TestFreeAfterAForgedRequest: who does not know the secret cannot use up the key of
// who does.
func TestFreeAfterAForgedRequest(t *testing.T) {
	t.Parallel()
	server := serve(t, newGuard(t), func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Signature") != "good" {
			http.Error(w, "bad signature", http.StatusBadRequest)
		}
	}, idemhttp.FreeOn(http.StatusBadRequest), idemhttp.KeyHeader("X-Delivery"))
	deliver := func(body, signature string) answer {
		a, err := try(t.Context(), server, http.MethodPost, "/", "", strings.NewReader(body), "X-Delivery", "d-1", "X-Signature", signature)
		require.NoError(t, err)
		return a
	}
	require.Equal(t, http.StatusBadRequest, deliver(`{"forged":true}`, "bad").status)
	require.Equal(t, idemhttp.StatusExecuted, deliver(`{"a":1}`, "good").said())
	require.Equal(t, idemhttp.StatusReplayed, deliver(`{"a":1}`, "good").said())
	require.Equal(t, idemhttp.StatusMismatch, deliver(`{"forged":true}`, "bad").said())
}

// TestReleasedIsSaid also where the header is sent before the handler has ended.
func TestReleasedIsSaid(t *testing.T) {
	t.Parallel()
	server := serve(t, newGuard(t), func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusTooManyRequests)
		_ = http.NewResponseController(w).Flush()
	})
	for range 2 {
		require.Equal(t, idemhttp.StatusReleased, post(t, server, "/", "k", "{}").said())
	}
	_, err := idemhttp.New(newGuard(t), testScope, idemhttp.FreeOn(http.StatusOK))
	require.ErrorContains(t, err, "FreeOn: 200")
}

// TestGivenUpUnderRerun: what nobody knows is run again where the policy says so.
func TestGivenUpUnderRerun(t *testing.T) {
	t.Parallel()
	rerun := idem.API
	rerun.OnInterrupted = idem.Rerun()
	runs, first, again := sendTwice(t, http.StatusServiceUnavailable, idemhttp.Policy(rerun))
	require.EqualValues(t, 2, runs)
	require.Equal(t, idemhttp.StatusInterrupted, first.said())
	require.Equal(t, idemhttp.StatusInterrupted, again.said())
}
