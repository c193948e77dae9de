package faults

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/hashicorp/go-retryablehttp"
	"github.com/stripe/stripe-go/v85"
	"golang.org/x/oauth2"
)

// sdk builds a client of the server at origin, and returns a function that asks for the effect and
// marks no error. The client has its default number of retries, without the pauses between them.
type sdk func(s *site, origin string) func(context.Context) error

// dialLoopback keeps an SDK that ignores its endpoint from leaving the machine.
func (s *site) dialLoopback(ctx context.Context, network, address string) (net.Conn, error) {
	if !strings.HasPrefix(address, "127.0.0.1:") {
		s.t.Errorf("the client dials %s", address)
		return nil, errors.ErrUnsupported
	}
	return s.dial(ctx, network, address)
}

// directClient ignores the proxy of the environment.
func directClient(s *site) *http.Client {
	transport := &http.Transport{DialContext: s.dialLoopback}
	s.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

func posting(s *site, client *http.Client, origin string) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := post(ctx, s, client, origin+"/charge")
		return err
	}
}

func netHTTP(s *site, origin string) func(context.Context) error {
	return posting(s, directClient(s), origin)
}

func retrying(inner *http.Client) *http.Client {
	client := retryablehttp.NewClient()
	client.HTTPClient, client.Logger = inner, nil
	client.RetryWaitMin, client.RetryWaitMax = 0, 0
	return client.StandardClient()
}

func retryableHTTP(s *site, origin string) func(context.Context) error {
	return posting(s, retrying(directClient(s)), origin)
}

// serveTokens starts a token server. It returns a function that makes a client of it, which fetches
// its token with the given context.
func serveTokens(s *site) func(context.Context) *http.Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if s.broken.Load() && s.fault.expired {
			w.WriteHeader(http.StatusBadRequest)
			_, _ = io.WriteString(w, `{"error":"invalid_grant"}`)
			return
		}
		_, _ = io.WriteString(w, `{"access_token":"access","token_type":"Bearer"}`)
	}))
	s.t.Cleanup(server.Close)
	config := oauth2.Config{ClientID: "shop", Endpoint: oauth2.Endpoint{TokenURL: server.URL}}
	base := directClient(s)
	return func(ctx context.Context) *http.Client {
		ctx = context.WithValue(ctx, oauth2.HTTPClient, base)
		return config.Client(ctx, &oauth2.Token{RefreshToken: "refresh"})
	}
}

// oauthOutside fetches the token where the attempt cannot see it.
func oauthOutside(s *site, origin string) func(context.Context) error {
	return posting(s, serveTokens(s)(s.t.Context()), origin)
}

// oauthInside fetches the token with the function's context.
func oauthInside(s *site, origin string) func(context.Context) error {
	newClient := serveTokens(s)
	return func(ctx context.Context) error { return posting(s, newClient(ctx), origin)(ctx) }
}

func oauthRetrying(s *site, origin string) func(context.Context) error {
	return posting(s, retrying(serveTokens(s)(s.t.Context())), origin)
}

func stripeSDK(s *site, origin string) func(context.Context) error {
	backends := stripe.NewBackendsWithConfig(&stripe.BackendConfig{
		URL:             &origin,
		HTTPClient:      directClient(s),
		EnableTelemetry: new(false),
		LeveledLogger:   &stripe.LeveledLogger{Level: stripe.LevelNull},
	})
	backends.API.(*stripe.BackendImplementation).SetNetworkRetriesSleep(false)
	client := stripe.NewClient("sk_test_shop", stripe.WithBackends(backends))
	return func(ctx context.Context) error {
		_, err := client.V1Charges.Create(ctx, &stripe.ChargeCreateParams{Amount: new(int64(1999))})
		return err
	}
}

// awsSDK keeps the SDK's own HTTP client, which has its own rules for redirects.
func awsSDK(s *site, origin string) func(context.Context) error {
	client := sqs.New(sqs.Options{
		Region:       "us-east-1",
		BaseEndpoint: &origin,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: "shop", SecretAccessKey: "secret"}, nil
		}),
		HTTPClient: awshttp.NewBuildableClient().WithTransportOptions(func(transport *http.Transport) {
			transport.Proxy, transport.DialContext = nil, s.dialLoopback
		}).Freeze(), // or else New would replace the dialer
		Retryer: retry.NewStandard(func(o *retry.StandardOptions) {
			o.Backoff = retry.BackoffDelayerFunc(func(int, error) (time.Duration, error) { return 0, nil })
		}),
	})
	return func(ctx context.Context) error {
		_, err := client.SendMessage(ctx, &sqs.SendMessageInput{
			QueueUrl: new(origin + "/charges"), MessageBody: new("cents=1999"),
		})
		return err
	}
}
