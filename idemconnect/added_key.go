package idemconnect

import (
	"crypto/sha256"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"weak"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/idembolt/idem/idemhttp"
)

// addedKeys maps the address of each key that this package put into a header to its *addedKey, for as long as the header
// holds that key. The header cannot be cleaned after the call, because net/http may still read it. The table is global
// because a program may send one request through several clients.
var addedKeys sync.Map

// addedKey describes the call for which this package put a key into a request's header.
type addedKey struct {
	value string
	// contentType identifies the call. Connect gives interceptors no call identity, but it sets Content-Type at the start of
	// each call, before any interceptor runs. If it stopped doing so, resending a failed request would count as a retry.
	contentType *string
	// failed is the digest of the message if the latest try failed, and otherwise nil.
	failed atomic.Pointer[[sha256.Size]byte]
}

// registerKey records in addedKeys that this package has just put the key into header.
func registerKey(header http.Header) {
	address := &header[idemhttp.HeaderKey][0]
	key := &addedKey{value: *address}
	if values := slices.Clone(header["Content-Type"]); len(values) > 0 { // a copy, which no other call can share
		header["Content-Type"], key.contentType = values, &values[0]
	}
	id := weak.Make(address)
	addedKeys.Store(id, key)
	runtime.AddCleanup(address, func(id weak.Pointer[string]) { addedKeys.Delete(id) }, id)
}

// addedKeyOf returns nil if header has no key, or one that the program set.
func addedKeyOf(header http.Header) *addedKey {
	values := header[idemhttp.HeaderKey]
	if len(values) != 1 {
		return nil
	}
	entry, _ := addedKeys.Load(weak.Make(&values[0]))
	if key, ok := entry.(*addedKey); ok && key.value == values[0] {
		return key
	}
	return nil
}

// finish records the outcome of a try.
func (k *addedKey) finish(request connect.AnyRequest, err error) {
	if err == nil {
		k.failed.Store(nil)
		return
	}
	k.failed.Store(digest(request))
}

// isRetry reports whether request belongs to the same call, whose previous try failed and had the same message.
func (k *addedKey) isRetry(request connect.AnyRequest) bool {
	values, failed := request.Header()["Content-Type"], k.failed.Load()
	if failed == nil || len(values) > 0 && &values[0] != k.contentType { // Connect removes the header from a GET
		return false
	}
	current := digest(request)
	return current != nil && *current == *failed
}

// digest returns nil for a message that cannot be compared.
func digest(request connect.AnyRequest) *[sha256.Size]byte {
	message, ok := request.Any().(proto.Message)
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(message)
	if !ok || err != nil {
		return nil
	}
	sum := sha256.Sum256(data)
	return &sum
}
