package idemgrpc_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/reflection"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"

	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/idemrpc"
)

// TestServicesOfGRPC: probes and tools need no keys, and what they send under one is not kept.
func TestServicesOfGRPC(t *testing.T) {
	t.Parallel()
	s := protect(t, boltGuard(t), idemgrpc.Config{Methods: map[string]idemrpc.Mode{"/": idemrpc.Require}})
	server := grpc.NewServer(grpc.UnaryInterceptor(s.Unary), grpc.StreamInterceptor(s.Stream))
	status := health.NewServer()
	healthpb.RegisterHealthServer(server, status)
	reflection.Register(server)
	conn := dial(t, serve(t, server))

	for _, want := range []healthpb.HealthCheckResponse_ServingStatus{healthpb.HealthCheckResponse_SERVING, healthpb.HealthCheckResponse_NOT_SERVING} {
		status.SetServingStatus("", want)
		for _, ctx := range []context.Context{t.Context(), keyed(t, "k")} {
			got, err := healthpb.NewHealthClient(conn).Check(ctx, new(healthpb.HealthCheckRequest))
			require.NoError(t, err)
			require.Equal(t, want, got.GetStatus())
		}
	}
	for _, ctx := range []context.Context{t.Context(), keyed(t, "k")} {
		stream, err := reflectionpb.NewServerReflectionClient(conn).ServerReflectionInfo(ctx)
		require.NoError(t, err)
		require.NoError(t, stream.Send(&reflectionpb.ServerReflectionRequest{MessageRequest: &reflectionpb.ServerReflectionRequest_ListServices{}}))
		got, err := stream.Recv()
		require.NoError(t, err)
		require.Len(t, got.GetListServicesResponse().GetService(), 3)
		require.NoError(t, stream.CloseSend())
	}
}

// TestMethodsDeclaredIdempotent need no key, unless it is asked for.
func TestMethodsDeclaredIdempotent(t *testing.T) {
	t.Parallel()
	for _, mode := range []idemrpc.Mode{idemrpc.Default, idemrpc.Require} {
		p := new(payments)
		client := guarded(t, p, boltGuard(t), idemgrpc.Config{Methods: map[string]idemrpc.Mode{paymentspb.Payments_Find_FullMethodName: mode}})
		for range 2 {
			_, err := client.Find(keyed(t, "k"), new(paymentspb.FindRequest))
			require.NoError(t, err)
		}
		require.EqualValues(t, map[idemrpc.Mode]int{idemrpc.Default: 2, idemrpc.Require: 1}[mode], p.runs.Load())
	}
}

// TestCallersByCertificate: two clients that chose the same key do not meet.
func TestCallersByCertificate(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	server := credentials.NewTLS(&tls.Config{Certificates: []tls.Certificate{ca.issue(t, "server", "")}, ClientCAs: ca.pool, ClientAuth: tls.RequireAndVerifyClientCert})
	p := new(payments)
	s := protect(t, boltGuard(t), idemgrpc.Config{Credentials: []string{"Authorization"}})
	address := start(t, p, grpc.Creds(server), grpc.UnaryInterceptor(s.Unary))
	callers := []tls.Certificate{ca.issue(t, "shop", ""), ca.issue(t, "office", ""), ca.issue(t, "job", "spiffe://example.org/job"), ca.issue(t, "job", "spiffe://example.org/other")}
	for i, certificate := range callers {
		client := paymentspb.NewPaymentsClient(dial(t, address, grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{
			Certificates: []tls.Certificate{certificate}, RootCAs: ca.pool, ServerName: "localhost",
		}))))
		for range 2 {
			_, err := client.Charge(keyed(t, "k"), order("17", int64(i)))
			require.NoError(t, err)
			require.EqualValues(t, i+1, p.runs.Load())
		}
	}
}

type authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
	pool        *x509.CertPool
}

func newAuthority(t *testing.T) authority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	certificate, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(certificate)
	return authority{certificate, key, pool}
}

func (a authority) issue(t *testing.T, name, spiffe string) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}
	if spiffe != "" {
		id, err := url.Parse(spiffe)
		require.NoError(t, err)
		template.URIs = []*url.URL{id}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, key.Public(), a.key)
	require.NoError(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}
