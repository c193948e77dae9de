package faults

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

var chargeClient = newChargeClient()

func newChargeClient() *http.Client {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	return &http.Client{
		Timeout: 30 * time.Second,
		// A redirect can lead to a login page, whose 200 is not a charge.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			Proxy:               http.ProxyFromEnvironment,
			TLSHandshakeTimeout: 10 * time.Second,
			// With a new HTTP/1.1 connection per request, a dead link fails before anything is sent.
			Protocols:         &protocols,
			DisableKeepAlives: true,
		},
	}
}

func charge(ctx context.Context, url string) (int, error) {
	req, err := http.NewRequest(http.MethodPost, url, strings.NewReader("amount=120"))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.GetBody = nil // turns off the retries of net/http
	return idemhttp.Send(ctx, func(ctx context.Context) (int, error) {
		resp, err := chargeClient.Do(req.WithContext(ctx))
		if err != nil {
			return 0, err
		}
		defer func() { _ = resp.Body.Close() }()
		switch status := resp.StatusCode; {
		case status >= 200 && status < 300:
			return status, nil
		case status == http.StatusPaymentRequired:
			return 0, idem.Permanent(errors.New(resp.Status)) // the card was declined
		case status == http.StatusUnauthorized, status == http.StatusTooManyRequests:
			return 0, idem.Retryable(errors.New(resp.Status)) // the server did nothing
		default:
			return 0, errors.New(resp.Status) // the server may have charged
		}
	})
}
