package idemconnect

import (
	"crypto/sha256"
	"net/http"
	"runtime"
	"sync"
	"weak"

	"connectrpc.com/connect/v2"
	"google.golang.org/protobuf/proto"
)

// failedCalls keeps the keys of failed calls for a retry interceptor earlier in the chain. An entry
// lives no longer than the CallInfo of its call.
type failedCalls struct{ byInfo sync.Map }

type failedCall struct {
	procedure string
	request   [sha256.Size]byte
	header    http.Header
	lost      bool
	cleanup   runtime.Cleanup
}

// add records the header of a failed call.
func (f *failedCalls) add(c *unaryCall) {
	request, ok := digest(c.request)
	if !ok {
		return
	}
	id := weak.Make(c.info)
	cleanup := runtime.AddCleanup(c.info, func(id weak.Pointer[connect.CallInfo]) { f.byInfo.Delete(id) }, id)
	f.byInfo.Store(id, failedCall{c.spec.Procedure, request, c.header, c.lost, cleanup})
	runtime.KeepAlive(c.info) // the cleanup must not run before the entry exists
}

// take removes the entry of c's CallInfo, and reports whether c is a retry of that call.
//
// A program may use one CallInfo for many calls. Connect clears its Spec at the start of each, so a
// Spec that is still there was left by an earlier try of the same call.
func (f *failedCalls) take(c *unaryCall) (failedCall, bool) {
	entry, _ := f.byInfo.LoadAndDelete(weak.Make(c.info))
	failed, found := entry.(failedCall)
	if !found {
		return failed, false
	}
	failed.cleanup.Stop()
	if failed.procedure != c.spec.Procedure || failed.procedure != c.info.Spec.Procedure {
		return failed, false
	}
	request, ok := digest(c.request)
	return failed, ok && request == failed.request
}

// digest reports false for a request that cannot be compared.
func digest(request any) ([sha256.Size]byte, bool) {
	message, ok := request.(proto.Message)
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(message)
	return sha256.Sum256(data), ok && err == nil
}
