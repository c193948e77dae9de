package faults

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

// overHTTP describes how net/http reaches the server.
type overHTTP struct {
	scheme string
	reused bool // an earlier request has opened the connection
	proxy  func(*testing.T, *site) *url.URL
	plain  bool // the function returns the client's error without a mark
}

func (o overHTTP) start(t *testing.T, s *site) func() outcome {
	client := serveHTTP(t, s, o.scheme).Client()
	transport := client.Transport.(*http.Transport)
	transport.DialContext = s.dial
	if o.proxy != nil {
		transport.Proxy = http.ProxyURL(o.proxy(t, s))
	}
	origin := o.scheme + "://" + s.front.address
	trace := new(httptrace.ClientTrace)
	if o.reused {
		response, err := client.Get(origin)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		trace.GotConn = func(conn httptrace.GotConnInfo) { assert.True(t, conn.Reused, "the connection is reused") }
	}
	return guarded(t, s, func(ctx context.Context) error {
		ctx = httptrace.WithClientTrace(ctx, trace)
		if o.plain {
			_, err := post(ctx, s, client, origin+"/charge")
			return err
		}
		_, err := idemhttp.Send(ctx, func(ctx context.Context) ([]byte, error) {
			return post(ctx, s, client, origin+"/charge")
		})
		return err
	})
}

func post(ctx context.Context, s *site, client *http.Client, target string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, target, strings.NewReader("cents=1999"))
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("charge: %s", response.Status)
	}
	if s.brokenAt(responding) && s.fault.stalls() {
		s.giveUp() // the server cannot know when the header has arrived
	}
	return io.ReadAll(response.Body)
}
