// Package protocol holds the wire conventions of the HTTP and RPC adapters and the proxy: how the
// key, credentials and body of a request are read, and the codes and words with which a request is
// rejected.
package protocol
