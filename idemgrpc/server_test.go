package idemgrpc_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/idemrpc"
)

// rawCodec has the client see the bytes of a reply as they come.
type rawCodec struct{}

func (rawCodec) Marshal(v any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(*v.(*[]byte))}, nil
}

func (rawCodec) Unmarshal(data mem.BufferSlice, v any) error {
	*v.(*[]byte) = data.Materialize()
	return nil
}

func (rawCodec) Name() string { return "proto" }

func TestRepeatGetsTheSameBytes(t *testing.T) {
	t.Parallel()
	p := new(payments)
	p.charge = func(ctx context.Context, r *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		return &paymentspb.ChargeReply{Id: time.Now().String(), Cents: r.GetCents(), Receipt: []byte{0, 255}, Labels: map[string]string{"a": "b"}}, nil
	}
	s := protect(t, boltGuard(t), idemgrpc.Config{})
	conn := dial(t, start(t, p, grpc.UnaryInterceptor(s.Unary)))
	request, err := proto.Marshal(order("17", 1999))
	require.NoError(t, err)
	var first []byte
	for i := range 4 {
		var reply []byte
		var header metadata.MD
		key := []string{"k", `"k"`}[i%2] // both are the same key
		require.NoError(t, conn.Invoke(keyed(t, key), paymentspb.Payments_Charge_FullMethodName, &request, &reply, grpc.ForceCodecV2(rawCodec{}), grpc.Header(&header)))
		if i == 0 {
			first = reply
			require.Equal(t, []string{"executed"}, header["idempotency-status"])
			require.Empty(t, header["idempotent-replayed"])
		} else {
			require.Equal(t, []string{"replayed"}, header["idempotency-status"])
			require.Equal(t, []string{"true"}, header["idempotent-replayed"])
		}
		require.Len(t, header["idempotency-expires"], 1)
		require.NotEmpty(t, reply)
		require.Equal(t, first, reply)
	}
	require.EqualValues(t, 1, p.runs.Load())
}

func TestMismatchNamesTheField(t *testing.T) {
	t.Parallel()
	p := new(payments)
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{})
	first := order("17", 1999)
	first.Labels = map[string]string{"a": "1", "b": "2", "c": "3"}
	_, err := client.Charge(keyed(t, "k"), first)
	require.NoError(t, err)
	_, err = client.Charge(keyed(t, "k"), proto.CloneOf(first))
	require.NoError(t, err)

	other := proto.CloneOf(first)
	other.Cents, other.Labels["b"] = 1, "3"
	_, err = client.Charge(keyed(t, "k"), other)
	info := requireReason(t, err, codes.InvalidArgument, idemrpc.ReasonMismatch)
	require.Equal(t, "cents, labels", info.GetMetadata()["differs"])
	require.Equal(t, "false", info.GetMetadata()["retryable"])
	require.Contains(t, status.Convert(err).Message(), "differs in cents, labels")
	var fields []string
	for _, violation := range detail[*errdetails.BadRequest](err).GetFieldViolations() {
		fields = append(fields, violation.GetField())
	}
	require.Equal(t, []string{"cents", "labels"}, fields)
	require.EqualValues(t, 1, p.runs.Load())
}

// TestErrorsAreReplayedWithDetails also where the handler says by a mark that they are final.
func TestErrorsAreReplayedWithDetails(t *testing.T) {
	t.Parallel()
	declined, err := status.New(codes.FailedPrecondition, "card declined").WithDetails(
		&errdetails.ErrorInfo{Reason: "DECLINED", Domain: "payments"}, &errdetails.Help{Links: []*errdetails.Help_Link{{Url: "https://example.org"}}})
	require.NoError(t, err)
	for name, failure := range map[string]error{
		"by its status": declined.Err(),
		"marked":        idem.Permanent(declined.Err()),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &payments{charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) { return nil, failure }}
			client := guarded(t, p, boltGuard(t), idemgrpc.Config{})
			for range 3 {
				_, err := client.Charge(keyed(t, "k"), order("17", 1))
				require.True(t, proto.Equal(declined.Proto(), status.Convert(err).Proto()), "%v", err)
			}
			require.EqualValues(t, 1, p.runs.Load())
		})
	}
}

// TestWhatErrorsMeanForTheKey is the table of the README.
func TestWhatErrorsMeanForTheKey(t *testing.T) {
	t.Parallel()
	invited, err := status.New(codes.Unavailable, "overloaded").WithDetails(&errdetails.RetryInfo{RetryDelay: durationpb.New(time.Second)})
	require.NoError(t, err)
	of := func(code codes.Code) error { return status.Error(code, "no") }
	const stored, freed, open = "executed", "released", "interrupted"
	tests := []struct {
		name       string
		err        error
		closed     string // by a policy that fails closed
		afterRerun string // by one that runs again, if it is another one
	}{
		{"invalid", of(codes.InvalidArgument), stored, ""},
		{"not found", of(codes.NotFound), stored, ""},
		{"already exists", of(codes.AlreadyExists), stored, ""},
		{"failed precondition", of(codes.FailedPrecondition), stored, ""},
		{"out of range", of(codes.OutOfRange), stored, ""},
		{"unauthenticated", of(codes.Unauthenticated), freed, ""},
		{"permission denied", of(codes.PermissionDenied), freed, ""},
		{"resource exhausted", of(codes.ResourceExhausted), freed, ""},
		{"aborted", of(codes.Aborted), freed, ""},
		{"unimplemented", of(codes.Unimplemented), freed, ""},
		{"unavailable", of(codes.Unavailable), open, ""},
		{"unavailable with RetryInfo", invited.Err(), freed, ""},
		{"deadline exceeded", of(codes.DeadlineExceeded), open, ""},
		{"canceled", of(codes.Canceled), open, ""},
		{"context", context.DeadlineExceeded, open, ""},
		{"internal", of(codes.Internal), stored, open},
		{"unknown", of(codes.Unknown), stored, open},
		{"data loss", of(codes.DataLoss), stored, open},
		{"without a status", errors.New("no"), stored, open},
		{"marked retryable", idem.Retryable(of(codes.Internal)), freed, ""},
		{"marked unknown", idem.Unknown(of(codes.NotFound)), open, ""},
	}
	guard := boltGuard(t)
	rerun := idem.API
	rerun.OnInterrupted = idem.Rerun()
	for _, tt := range tests {
		for _, policy := range []idem.Policy{idem.API, rerun} {
			want := tt.closed
			if tt.afterRerun != "" && !policy.OnInterrupted.FailsClosed() {
				want = tt.afterRerun
			}
			t.Run(tt.name+" "+policy.OnInterrupted.Kind().String(), func(t *testing.T) {
				t.Parallel()
				p := &payments{charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) { return nil, tt.err }}
				client := guarded(t, p, guard, idemgrpc.Config{Policy: &policy})
				var trailer metadata.MD
				_, err := client.Charge(keyed(t, t.Name()), order("17", 1), grpc.Trailer(&trailer))
				require.Equal(t, []string{want}, trailer["idempotency-status"])
				require.Equal(t, status.Code(err), status.Code(err))
				_, again := client.Charge(keyed(t, t.Name()), order("17", 1))
				switch {
				case want == stored:
					require.Equal(t, status.Convert(err).Proto().String(), status.Convert(again).Proto().String())
					require.EqualValues(t, 1, p.runs.Load())
				case want == open && policy.OnInterrupted.FailsClosed():
					requireReason(t, again, codes.FailedPrecondition, idemrpc.ReasonInterrupted)
					require.EqualValues(t, 1, p.runs.Load())
				default:
					require.EqualValues(t, 2, p.runs.Load())
				}
			})
		}
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	p := new(payments)
	guard := boltGuard(t)
	client := guarded(t, p, guard, idemgrpc.Config{Scope: func(_ context.Context, c *idemrpc.Call) (string, error) {
		if c.Header.Get("Tenant") == "" {
			return "", errors.New("secret reason")
		}
		return "charges:" + c.Header.Get("Tenant"), nil
	}})
	charge := func(ctx context.Context) error {
		_, err := client.Charge(ctx, order("17", 1))
		return err
	}
	requireReason(t, charge(t.Context()), codes.InvalidArgument, idemrpc.ReasonKeyMissing)
	requireReason(t, charge(keyed(t, "a", "idempotency-key", "b")), codes.InvalidArgument, idemrpc.ReasonKeyInvalid)
	requireReason(t, charge(keyed(t, strings.Repeat("x", 256))), codes.InvalidArgument, idemrpc.ReasonKeyInvalid)
	err := charge(keyed(t, "k"))
	requireReason(t, err, codes.InvalidArgument, idemrpc.ReasonScope)
	require.NotContains(t, err.Error(), "secret")
	err = charge(keyed(t, "k", "tenant", "not a scope"))
	requireReason(t, err, codes.Internal, idemrpc.ReasonInternal)
	require.Zero(t, p.runs.Load())
	require.NoError(t, charge(keyed(t, "k", "tenant", "a")))
	require.NoError(t, charge(keyed(t, "k", "tenant", "b")))
	require.EqualValues(t, 2, p.runs.Load())
}

// TestCredentials: without a scope that names the client, another one does not get the reply.
func TestCredentials(t *testing.T) {
	t.Parallel()
	p := new(payments)
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{})
	_, err := client.Charge(keyed(t, "k", "authorization", "Bearer a"), order("17", 1))
	require.NoError(t, err)
	_, err = client.Charge(keyed(t, "k", "authorization", "Bearer b"), order("18", 1))
	info := requireReason(t, err, codes.InvalidArgument, idemrpc.ReasonMismatch)
	require.Equal(t, "credentials", info.GetMetadata()["differs"], "somebody else learns nothing about the request")
	require.Nil(t, detail[*errdetails.BadRequest](err))
}

func TestStoreUnavailable(t *testing.T) {
	t.Parallel()
	for _, open := range []bool{false, true} {
		p := new(payments)
		store := idem.NewMemoryStore(idem.MemoryConfig{})
		guard, err := idem.New(store)
		require.NoError(t, err)
		client := guarded(t, p, guard, idemgrpc.Config{FailOpen: open})
		require.NoError(t, store.Close())
		var trailer, header metadata.MD
		_, err = client.Charge(keyed(t, "k"), order("17", 1), grpc.Trailer(&trailer), grpc.Header(&header))
		if open {
			require.NoError(t, err)
			require.Equal(t, []string{"ignored"}, header["idempotency-status"])
			continue
		}
		requireReason(t, err, codes.Unavailable, idemrpc.ReasonUnavailable)
		require.Equal(t, 5*time.Second, detail[*errdetails.RetryInfo](err).GetRetryDelay().AsDuration())
		require.Equal(t, []string{"5000"}, trailer["grpc-retry-pushback-ms"])
		require.Empty(t, header, "a header would prevent the retry")
		require.Zero(t, p.runs.Load())
	}
}

func TestMetadataOfReplies(t *testing.T) {
	t.Parallel()
	p := &payments{charge: func(ctx context.Context, _ *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		if err := grpc.SetHeader(ctx, metadata.Pairs("region", "eu", "session", "secret")); err != nil {
			return nil, err
		}
		if err := grpc.SendHeader(ctx, metadata.Pairs("region", "west")); err != nil {
			return nil, err
		}
		return &paymentspb.ChargeReply{}, grpc.SetTrailer(ctx, metadata.Pairs("cost", "7", "debug", "x"))
	}}
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{StoreHeaders: []string{"region", "cost"}})
	for _, replayed := range []bool{false, true} {
		var header, trailer metadata.MD
		_, err := client.Charge(keyed(t, "k"), order("17", 1), grpc.Header(&header), grpc.Trailer(&trailer))
		require.NoError(t, err)
		require.Equal(t, []string{"eu", "west"}, header["region"])
		require.Equal(t, []string{"7"}, trailer["cost"])
		require.Equal(t, !replayed, len(header["session"]) > 0)
		require.Equal(t, !replayed, len(trailer["debug"]) > 0)
		said := header
		if !replayed { // the handler had sent its header
			said = trailer
		}
		require.Len(t, said["idempotency-status"], 1)
	}
	_, err := idemgrpc.NewServer(boltGuard(t), idemgrpc.Config{Credentials: []string{}, StoreHeaders: []string{"set-cookie"}})
	require.ErrorContains(t, err, "StoreHeaders: Set-Cookie cannot be stored")
}

func TestLargeReplies(t *testing.T) {
	t.Parallel()
	p := &payments{charge: func(_ context.Context, r *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		return &paymentspb.ChargeReply{Receipt: make([]byte, r.GetCents())}, nil
	}}
	guard := boltGuard(t)
	tests := []struct {
		name  string
		limit int
		bytes int64
		kept  bool
	}{
		{"3 MiB", 0, 3 << 20, true},
		{"within the limit", 1 << 10, 1000, true},
		{"over the limit", 1 << 10, 1 << 10, false},
		{"never stored", -1, 1, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			client := guarded(t, p, guard, idemgrpc.Config{MaxReply: tt.limit})
			first, err := client.Charge(keyed(t, tt.name), order("17", tt.bytes))
			require.NoError(t, err)
			again, err := client.Charge(keyed(t, tt.name), order("17", tt.bytes))
			if !tt.kept {
				requireReason(t, err, codes.AlreadyExists, idemrpc.ReasonNotKept)
				return
			}
			require.NoError(t, err)
			require.True(t, proto.Equal(first, again))
		})
	}
}
