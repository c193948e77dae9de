package idemconnect_test

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"connectrpc.com/connect/v2/connectproto"
	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
)

// payments is the service of the tests: each has the methods that it needs.
type payments struct {
	paymentspbconnect.UnimplementedPaymentsHandler

	runs      atomic.Int64
	charge    func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error)
	chargeAll func(context.Context, *paymentspb.ChargeAllRequest, paymentspbconnect.PaymentsChargeAllServerStream) error
}

func (p *payments) Charge(ctx context.Context, r *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
	p.runs.Add(1)
	if p.charge == nil {
		return &paymentspb.ChargeReply{Id: "charge of " + r.GetOrder(), Cents: r.GetCents()}, nil
	}
	return p.charge(ctx, r)
}

func (p *payments) ChargeAll(ctx context.Context, r *paymentspb.ChargeAllRequest, stream paymentspbconnect.PaymentsChargeAllServerStream) error {
	p.runs.Add(1)
	return p.chargeAll(ctx, r, stream)
}

func (p *payments) ChargeEach(_ context.Context, stream paymentspbconnect.PaymentsChargeEachServerStream) error {
	p.runs.Add(1)
	for {
		r, err := stream.Receive()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		if err := stream.Send(&paymentspb.ChargeReply{Id: "charge of " + r.GetOrder()}); err != nil {
			return err
		}
	}
}

func (p *payments) Find(context.Context, *paymentspb.FindRequest) (*paymentspb.ChargeReply, error) {
	p.runs.Add(1)
	return &paymentspb.ChargeReply{}, nil
}

func protect(t testing.TB, c idemconnect.Config) connect.ServerInterceptor {
	t.Helper()
	guard, err := idem.Open(filepath.Join(t.TempDir(), "connect.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	if c.Scope == nil && c.Credentials == nil {
		c.Credentials = []string{"Authorization", "Cookie", "none"}
	}
	s, err := idemconnect.NewServer(guard, c)
	require.NoError(t, err)
	return s
}

// protocols are the ways to the same handlers.
var protocols = map[string][]connecthttp.Option{
	"Connect":           nil,
	"Connect with JSON": {connecthttp.WithProtoJSON()},
	"gRPC":              {connecthttp.WithGRPC()},
	"gRPC-Web":          {connecthttp.WithGRPCWeb()},
}

// serve serves a handler over HTTP/1 and HTTP/2 without TLS.
func serve(t testing.TB, handler http.Handler) *httptest.Server {
	t.Helper()
	server := httptest.NewUnstartedServer(handler)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return server
}

// http2 returns a client that speaks HTTP/2 only, as gRPC needs it.
func http2(t testing.TB) *http.Client {
	t.Helper()
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

func serverOf(p *payments, with ...connect.ServerInterceptor) *connect.Server {
	server := connect.NewServer(with...)
	paymentspbconnect.RegisterPaymentsHandler(server, p)
	return server
}

func mount(server *connect.Server, opts ...connecthttp.Option) http.Handler {
	mux := http.NewServeMux()
	connecthttp.Mount(mux, server, opts...)
	return mux
}

func handlerOf(p *payments, with ...connect.ServerInterceptor) http.Handler {
	return mount(serverOf(p, with...))
}

func clientOf(link connecthttp.HTTPClient, url string, opts []connecthttp.Option, with ...connect.ClientInterceptor) paymentspbconnect.PaymentsClient {
	return paymentspbconnect.NewPaymentsClient(connect.NewClient(connecthttp.NewTransport(link, url, opts...), with...))
}

// keyStatus is the status of the key, in the header or else in the trailer.
func keyStatus(info *connect.CallInfo) string {
	return cmp.Or(info.ResponseHeader().Get("Idempotency-Status"), info.ResponseTrailer().Get("Idempotency-Status"))
}

// guarded serves p behind the interceptor and returns a client without any.
func guarded(t testing.TB, p *payments, c idemconnect.Config, opts ...connecthttp.Option) paymentspbconnect.PaymentsClient {
	t.Helper()
	return clientOf(http2(t), serve(t, handlerOf(p, protect(t, c))).URL, opts)
}

// keyed returns a context whose call has a key, and what is received beside its reply.
func keyed(t testing.TB, key string, more ...string) (context.Context, *connect.CallInfo) {
	t.Helper()
	ctx, info := connect.NewClientContext(t.Context())
	info.RequestHeader().Set("Idempotency-Key", key)
	for i := 0; i < len(more); i += 2 {
		info.RequestHeader().Set(more[i], more[i+1])
	}
	return ctx, info
}

// requireReason returns the details of an error that says this.
func requireReason(t testing.TB, err error, code connect.Code, reason string) *errdetails.ErrorInfo {
	t.Helper()
	info := detail[*errdetails.ErrorInfo](t, err)
	require.Equal(t, code, connect.CodeOf(err), "%v", err)
	require.Equal(t, reason, info.GetReason(), "%v", err)
	require.Equal(t, "idem", info.GetDomain())
	return info
}

// detail returns the first detail of a type, or nil.
func detail[T any](t testing.TB, err error) (found T) {
	t.Helper()
	e := new(connect.Error)
	require.True(t, errors.As(err, &e), "%v", err)
	for _, d := range e.Details() {
		value, err := connectproto.UnmarshalErrorDetail(d)
		require.NoError(t, err)
		if is, ok := value.(T); ok {
			return is
		}
	}
	return found
}

func order(id string, cents int64) *paymentspb.ChargeRequest {
	return &paymentspb.ChargeRequest{Order: id, Cents: cents}
}
