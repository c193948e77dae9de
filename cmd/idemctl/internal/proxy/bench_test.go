package proxy

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

const benchConnections = 64

// BenchmarkProxy sends 2 KiB events to a file store, with the client and the service in the same process. Both variants
// get the same signed requests.
func BenchmarkProxy(b *testing.B) {
	for _, status := range []idemhttp.Status{idemhttp.StatusExecuted, idemhttp.StatusReplayed} {
		b.Run(string(status)+"/unverified", func(b *testing.B) { benchmarkProxy(b, status, "") })
		b.Run(string(status)+"/verified", func(b *testing.B) { benchmarkProxy(b, status, " signature=stripe SECRETS") })
	}
}

func benchmarkProxy(b *testing.B, want idemhttp.Status, settings string) {
	url := startBenchProxy(b, settings)
	transport := &http.Transport{MaxIdleConnsPerHost: benchConnections}
	b.Cleanup(transport.CloseIdleConnections)
	body := `{"type":"charge.succeeded","data":"` + strings.Repeat("x", 2<<10) + `"}`
	signature := signedBy("stripe", newSecret, body, time.Now()).Get("Stripe-Signature")
	deliver := func(id int64) string {
		r, _ := http.NewRequestWithContext(b.Context(), http.MethodPost, url+"/hook", strings.NewReader(body))
		r.Header = http.Header{"Stripe-Signature": {signature}, "Content-Type": {"application/json"}, idemhttp.HeaderKey: {fmt.Sprint(id)}}
		resp, err := transport.RoundTrip(r)
		if err != nil {
			return err.Error()
		}
		defer func() { _ = resp.Body.Close() }()
		_, _ = io.Copy(io.Discard, resp.Body)
		return resp.Header.Get(idemhttp.HeaderStatus)
	}
	deliver(0)
	var id atomic.Int64
	b.SetParallelism(max(1, benchConnections/runtime.GOMAXPROCS(0)))
	b.ReportAllocs()
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			var next int64
			if want == idemhttp.StatusExecuted {
				next = id.Add(1)
			}
			if got := deliver(next); got != string(want) {
				b.Errorf("got %q, want %q", got, want)
			}
		}
	})
}

func startBenchProxy(b *testing.B, settings string) (url string) {
	b.Helper()
	upstream := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	b.Cleanup(upstream.Close)
	c, err := routesConfig(b, "POST /hook webhook=true"+settings)
	require.NoError(b, err)
	require.NoError(b, c.Set("to", upstream.URL))
	g, err := idem.Open(filepath.Join(b.TempDir(), "idem.db"))
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, g.Close()) })
	h, err := NewHandler(g, c, slog.New(slog.DiscardHandler))
	require.NoError(b, err)
	front := httptest.NewServer(h)
	b.Cleanup(front.Close)
	return front.URL
}
