package idemgrpc_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
)

func TestImportedErrorStatusIsAFailure(t *testing.T) {
	t.Parallel()
	p, guard, now := new(payments), boltGuard(t), time.Now().UTC().Truncate(time.Second)
	client := guarded(t, p, guard, idemgrpc.Config{Scope: func(context.Context, *idemrpc.Call) (string, error) { return "shop", nil }})
	for id, body := range map[string][]byte{"bare": nil, "declined": []byte(`{"error":"declined"}`)} {
		_, err := guard.Store().Create(t.Context(), idem.Record{
			Key: idem.Key{Scope: "shop", ID: id}, State: idem.Completed, Kind: kind.Imported, Attempt: 1, Note: note.Imported(402), Value: body,
			CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
		})
		require.NoError(t, err)
		_, err = client.Charge(keyed(t, id), order("17", 1))
		requireReason(t, err, codes.FailedPrecondition, idemrpc.ReasonFailed)
	}
	require.Zero(t, p.runs.Load())
}
