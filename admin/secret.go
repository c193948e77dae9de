package admin

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"

	"github.com/idembolt/idem"
)

// secretHeader has the secret_sha256 that a client received when it connected.
const secretHeader = "Idem-Secret-Sha256"

// secretSHA256 identifies the secret of a store. It is empty if the store keeps none.
func secretSHA256(s idem.Store) string {
	k, ok := s.(idem.SecretKeeper)
	if !ok || k.Secret() == nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(k.Secret()))
}

// checkSecret keeps a fingerprint from passing between the store and a client that has the secret of its predecessor.
func (h *Handler) checkSecret(r *http.Request, fp idem.Fingerprint) error {
	known := r.Header.Get(secretHeader)
	if fp.IsZero() || known == "" || known == h.secretSHA256() {
		return nil
	}
	return &idem.PoisonedError{Path: "the connection to the store", Cause: errors.New("the service now has a store with another fingerprint secret")}
}
