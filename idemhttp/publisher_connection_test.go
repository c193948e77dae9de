package idemhttp_test

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

// balancedReceiver answers 500 where fails says so, given the number of the request's connection.
type balancedReceiver struct {
	fails func(connection int, id string) bool

	mu          sync.Mutex
	connections map[string]int // by the client's address
}

func (b *balancedReceiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.connections[r.RemoteAddr] == 0 {
		b.connections[r.RemoteAddr] = len(b.connections) + 1
	}
	if b.fails(b.connections[r.RemoteAddr], r.Header.Get("id")) {
		w.WriteHeader(http.StatusInternalServerError)
	}
}

func TestPublisherReconnectsOncePerFailingEvent(t *testing.T) {
	brokenBackend := func(connection int, _ string) bool { return connection == 1 }
	badEvent := func(_ int, id string) bool { return id == "bad" }
	for name, c := range map[string]struct {
		http2       bool
		fails       func(int, string) bool
		events      []string
		connections int
	}{
		"a broken backend":      {false, brokenBackend, []string{"1", "1", "1"}, 2},
		"a bad event":           {false, badEvent, []string{"bad", "1", "bad", "2", "bad", "3", "bad", "4"}, 2},
		"a bad event on HTTP/2": {true, badEvent, []string{"bad", "1", "bad", "2", "bad", "3", "bad", "4"}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			receiver := &balancedReceiver{fails: c.fails, connections: map[string]int{}}
			server := httptest.NewUnstartedServer(receiver)
			server.EnableHTTP2 = c.http2
			server.StartTLS()
			defer server.Close()
			send := eventSender(t, idemhttp.PublisherConfig{URL: server.URL, Transport: server.Client().Transport})
			var last string
			for _, id := range c.events {
				last = send(saleEvent(id))
			}
			require.Equal(t, "delivered", last)
			receiver.mu.Lock()
			defer receiver.mu.Unlock()
			require.Len(t, receiver.connections, c.connections)
		})
	}
}
