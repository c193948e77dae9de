package idemrpc_test

import (
	"bytes"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/idembolt/idem/idemrpc"
)

// TestPartsBoundMemory is not parallel: it measures all that the process allocates.
func TestPartsBoundMemory(t *testing.T) {
	const size = 1 << 20
	unknown := new(emptypb.Empty)
	require.NoError(t, proto.Unmarshal(bytes.Repeat([]byte{8, 0}, size/2), unknown))
	for name, m := range map[string]proto.Message{
		"unknown fields": unknown,
		"packed list":    &descriptorpb.SourceCodeInfo_Location{Path: make([]int32, size)},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		parts := idemrpc.Parts(m)
		runtime.ReadMemStats(&after)
		require.Len(t, parts, 1, name)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(36*size), name)
	}
}
