package idemrpc

import (
	"context"
	"errors"
	"strings"

	"github.com/idembolt/idem"
)

// storedKey returns the key that holds the call's record. In older records, the scope has no Caller
// for a certificate without a subject, and a retry must find them. A key that has no record in the
// former scope gets the current one.
func (s *Server) storedKey(ctx context.Context, call *Call, key idem.Key) (idem.Key, error) {
	if !strings.HasPrefix(call.Caller, "san:") {
		return key, nil
	}
	anonymous := *call
	anonymous.Caller = ""
	scope, rejected := s.scope(ctx, &anonymous)
	former := idem.Key{Scope: scope, ID: key.ID}
	if usable := rejected == nil && former.Validate() == nil; !usable || former == key {
		return key, nil
	}
	switch _, err := s.guard.Store().Get(ctx, former); {
	case errors.Is(err, idem.ErrNotFound):
		return key, nil
	case err != nil:
		return key, err
	}
	if _, err := s.guard.Store().Get(ctx, key); !errors.Is(err, idem.ErrNotFound) {
		return key, err
	}
	return former, nil
}
