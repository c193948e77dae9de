package idemhttp_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

func TestSendMarks(t *testing.T) {
	t.Parallel()
	routes := http.NewServeMux()
	routes.Handle("/paid", http.RedirectHandler("app://paid", http.StatusSeeOther))
	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)
	online := server.Client()
	offline := &http.Client{Transport: &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, os.ErrDeadlineExceeded },
	}}
	const nothing, permanent, unknown = idem.OutcomeNothing, idem.OutcomePermanent, idem.OutcomeUnknown
	type clients = []*http.Client
	declined, throttled := idem.Permanent(io.EOF), idem.Retryable(io.EOF)
	for name, c := range map[string]struct {
		requests clients
		err      error
		ended    bool
		want     idem.Outcome
	}{
		"no traced request":         {err: io.EOF, want: unknown},
		"no connection":             {requests: clients{offline}, err: os.ErrDeadlineExceeded, want: nothing},
		"no connection, ended":      {requests: clients{offline}, err: declined, ended: true, want: nothing},
		"no connection, Unknown":    {requests: clients{offline}, err: idem.Unknown(io.EOF), want: unknown},
		"connection":                {requests: clients{online}, err: io.EOF, want: unknown},
		"no second connection":      {requests: clients{online, offline}, err: io.EOF, want: unknown},
		"decline":                   {requests: clients{online}, err: declined, want: permanent},
		"wrapped 429":               {requests: clients{online}, err: fmt.Errorf("charge: %w", throttled), want: nothing},
		"mark after the end":        {requests: clients{online}, err: throttled, ended: true, want: unknown},
		"mark joined with nil":      {requests: clients{online}, err: errors.Join(declined, nil), want: permanent},
		"mark in a join":            {requests: clients{online}, err: errors.Join(throttled, io.EOF), want: unknown},
		"mark in a network error":   {requests: clients{online}, err: &url.Error{Err: throttled}, want: unknown},
		"another key's failure":     {requests: clients{online}, err: &idem.FailedError{}, want: unknown},
		"mark around a whole chain": {requests: clients{online}, err: idem.Retryable(&url.Error{Err: declined}), want: nothing},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			value, err := idemhttp.Send(ctx, func(ctx context.Context) (int, error) {
				for _, client := range c.requests {
					req, err := http.NewRequestWithContext(ctx, http.MethodPost, server.URL, nil)
					require.NoError(t, err)
					resp, err := client.Do(req)
					require.Equal(t, client == online, err == nil, err)
					if err == nil {
						require.NoError(t, resp.Body.Close())
					}
				}
				if c.ended {
					cancel()
				}
				return 7, c.err
			})
			require.Equal(t, 7, value)
			require.ErrorIs(t, err, c.err)
			require.Equal(t, c.want, idem.Classify(err))
		})
	}
	for address, want := range map[string]idem.Outcome{"htps://pay.test": nothing, "": nothing, server.URL + "/paid": unknown} {
		_, err := idemhttp.Send(t.Context(), func(ctx context.Context) (*http.Response, error) {
			req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, nil)
			require.NoError(t, err)
			return online.Do(req)
		})
		require.ErrorContains(t, err, "unsupported protocol scheme")
		require.Equal(t, want, idem.Classify(err), address)
	}
	_, err := idemhttp.Send[int](t.Context(), nil)
	require.ErrorIs(t, err, idem.ErrInvalidInput)
}
