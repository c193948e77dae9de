package idemgrpc

import (
	"net/http"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"weak"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/idembolt/idem/idemrpc"
)

// failedCalls keeps the keys of failed calls for a retry interceptor earlier in the chain. A generated stub allocates one
// reply per call, so the reply's identity distinguishes a retry from an equal call. An entry lives no longer than its reply.
type failedCalls struct{ byReply sync.Map }

type failedCall struct {
	method  string
	request proto.Message
	header  http.Header
	tries   progress
	cleanup runtime.Cleanup
}

// add records the header of a failed call.
func (f *failedCalls) add(method string, request, reply any, header http.Header, tries progress) {
	message, ok := request.(proto.Message)
	address := addressOf(reply)
	if !ok || address == nil {
		return
	}
	id := weak.Make(address)
	cleanup := runtime.AddCleanup(address, func(id weak.Pointer[byte]) { f.byReply.Delete(id) }, id)
	f.byReply.Store(id, failedCall{method, proto.Clone(message), header, tries, cleanup})
	runtime.KeepAlive(reply) // the cleanup must not run before the entry exists
}

// take removes the entry of reply, and reports whether that call had the same method and content.
func (f *failedCalls) take(method string, request, reply any) (failedCall, bool) {
	entry, _ := f.byReply.LoadAndDelete(weak.Make(addressOf(reply)))
	call, found := entry.(failedCall)
	if !found {
		return call, false
	}
	call.cleanup.Stop()
	message, _ := request.(proto.Message)
	return call, call.method == method && proto.Equal(call.request, message)
}

// addressOf returns nil for a reply that has no unique address. The result is never dereferenced: weak.Make needs a typed
// pointer, and a strong reference would have to expire, after which a retry would get a new key.
func addressOf(reply any) *byte {
	v := reflect.ValueOf(reply)
	if v.Kind() != reflect.Pointer || v.Type().Elem().Size() == 0 {
		return nil
	}
	return (*byte)(v.UnsafePointer())
}

// keepsKey reports whether an equal call with the same reply is a retry of the call that failed with err.
//
// Current stubs pass grpc.StaticMethod and never reuse a reply. Any other caller is either an older stub or a program that
// calls Invoke and may reuse its reply. An interceptor cannot distinguish them, so they keep the key unless the handler
// rejected the call: after any other error, a new key could repeat work.
func keepsKey(err error, opts []grpc.CallOption) bool {
	return slices.Contains(opts, grpc.StaticMethod()) || !rejectedByHandler(status.Convert(err))
}

// rejectedByHandler reports whether st is a handler's rejection that a server stores by default.
func rejectedByHandler(st *status.Status) bool {
	switch st.Code() {
	case codes.InvalidArgument, codes.NotFound, codes.AlreadyExists, codes.FailedPrecondition, codes.OutOfRange:
		return !slices.ContainsFunc(st.Details(), func(detail any) bool {
			info, _ := detail.(*errdetails.ErrorInfo)
			return info.GetDomain() == idemrpc.Domain
		})
	default:
		return false
	}
}
