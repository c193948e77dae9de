package upgrade_test

import (
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/stored"
	"github.com/idembolt/idem/outbox"
)

// publisherKeys has a case for each form of event ID. The cases need no store.
func publisherKeys() stored.Cases {
	return stored.Cases{
		"token":                publishedKey("Delivered-1042"),
		"token with symbols":   publishedKey("!#$%&'*+-.^_`|~"),
		"UUID":                 publishedKey("0198c5f2-7b1e-4c3a-9d4f-2a6b8e0c1d35"),
		"separators":           publishedKey("till:7/receipt 1042,a;b=c"),
		"quotes and backslash": publishedKey(`"a\b"`),
		"longest key":          publishedKey(strings.Repeat("k", 255)),
		"too long":             publishedKey(strings.Repeat("k", 256)),
		"not ASCII":            publishedKey("订单-1042"),
		"composed accent":      publishedKey("caf\u00e9"),
		"combining accent":     publishedKey("cafe\u0301"),
		"not UTF-8":            publishedKey("caf\xe9"),
	}
}

// publishedKey observes the key that a receiver gets for an event.
func publishedKey(id string) func(*stored.Run) {
	return func(r *stored.Run) {
		receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
			r.Observe(req.Header.Get("Idempotency-Key"))
		}))
		defer receiver.Close()
		publish, err := idemhttp.Publisher(idemhttp.PublisherConfig{
			URL: receiver.URL, Transport: receiver.Client().Transport, TrustNetwork: true,
		})
		require.NoError(r.T, err)
		require.NoError(r.T, publish(r.Context(), outbox.Event{ID: id}))
	}
}
