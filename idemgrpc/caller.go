package idemgrpc

import (
	"google.golang.org/grpc/credentials"

	"github.com/idembolt/idem/internal/protocol"
)

// callerOf returns idemrpc.Call.Caller. Scopes contain it, so it is a stored format.
func callerOf(info credentials.AuthInfo) string {
	secure, ok := info.(credentials.TLSInfo)
	switch {
	case !ok || len(secure.State.VerifiedChains) == 0:
		return ""
	case secure.SPIFFEID != nil:
		return secure.SPIFFEID.String()
	}
	return protocol.CertificateName(secure.State.VerifiedChains[0][0])
}
