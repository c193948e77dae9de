package idemgrpc_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// tests/upgrade/record compiles this file against each release, without the other tests.

func upgradeCases() stored.Cases {
	verified := tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{Subject: pkix.Name{CommonName: "ann"}, DNSNames: []string{"ann.test"}}}}}
	unnamed := func(cert *x509.Certificate) func(*stored.Run) {
		return upgradeCall(credentials.TLSInfo{State: tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{cert}}}}, nil)
	}
	return stored.Cases{
		"only-names": unnamed(&x509.Certificate{DNSNames: []string{"b.test", "a.test"}, EmailAddresses: []string{"ann@a.test"}}),
		"only-key":   unnamed(&x509.Certificate{Raw: []byte("certificate"), RawSubjectPublicKeyInfo: []byte("key")}),

		"reply":   upgradeCall(nil, nil),
		"failure": upgradeCall(nil, idem.Permanent(status.Error(codes.FailedPrecondition, "declined"))),
		"unknown": upgradeCall(nil, idem.Unknown(status.Error(codes.Internal, "lost"))),
		"subject": upgradeCall(credentials.TLSInfo{State: verified}, nil),
		"spiffe":  upgradeCall(credentials.TLSInfo{State: verified, SPIFFEID: &url.URL{Scheme: "spiffe", Host: "shop.test", Path: "/ann"}}, nil),
	}
}

// upgradeCall makes a call, and then one with another amount under the same key.
func upgradeCall(caller credentials.AuthInfo, failure error) func(*stored.Run) {
	return func(r *stored.Run) {
		server, err := idemgrpc.NewServer(r.Guard, idemgrpc.Config{Credentials: []string{"Authorization", "Cookie"}})
		require.NoError(r, err)
		ctx := metadata.NewIncomingContext(peer.NewContext(r.Context(), &peer.Peer{AuthInfo: caller}),
			metadata.Pairs("idempotency-key", r.Key.ID, "authorization", "Bearer ann"))
		method := &grpc.UnaryServerInfo{FullMethod: paymentspb.Payments_Charge_FullMethodName}
		for _, cents := range []int64{1999, 5} {
			request := &paymentspb.ChargeRequest{Order: "é", Cents: cents, Labels: map[string]string{"b": "1", "a": ""}}
			answer, err := server.Unary(ctx, request, method, func(context.Context, any) (any, error) {
				r.Observe(r.Effect())
				return &paymentspb.ChargeReply{Id: r.Effect(), Labels: request.GetLabels(), Receipt: []byte{0, 255}}, failure
			})
			reply, _ := answer.(*paymentspb.ChargeReply)
			r.Observe(status.Code(err), reply.GetId(), reply.GetLabels(), reply.GetReceipt())
		}
	}
}
