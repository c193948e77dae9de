package idemrpc_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	statuspb "google.golang.org/genproto/googleapis/rpc/status"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

// The root module erases replies without linking protobuf, so its bytes must match this codec.
func TestErasedReplyKeepsOnlyItsCode(t *testing.T) {
	t.Parallel()
	const secret, lastCode = "cus_7Hq2LmX9aB4k", 16
	request, err := idem.NewFingerprint(make([]byte, 32), idem.Parts{{Name: "method"}})
	require.NoError(t, err)
	for code := int32(1); code <= lastCode; code++ {
		reply := idemrpc.Reply{
			Status:  &statuspb.Status{Code: code, Message: secret},
			Trailer: http.Header{"Customer": {secret}},
		}
		value, err := reply.MarshalBinary()
		require.NoError(t, err)
		store := idem.NewMemoryStore(idem.MemoryConfig{})
		rec, err := store.Create(t.Context(), idem.Record{
			Key: idem.Key{Scope: "rpc", ID: "1"}, Kind: kind.RPC, State: idem.Failed,
			Fingerprint: request, Value: value, ExpiresAt: time.Now().Add(time.Hour),
		})
		require.NoError(t, err)

		target := resolve.Target{Key: rec.Key, Version: rec.Version}
		require.NoError(t, resolve.Erase(t.Context(), store, target))

		rec, err = store.Get(t.Context(), rec.Key)
		require.NoError(t, err)
		require.NotContains(t, string(rec.Value), secret)
		var erased idemrpc.Reply
		require.NoError(t, erased.UnmarshalBinary(rec.Value))
		require.Equal(t, code, erased.Status.GetCode())
		require.Equal(t, "its error was erased", erased.Status.GetMessage())
	}
}
