package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/platform/disk"
)

// verification is how a route verifies signatures.
type verification struct {
	scheme     *scheme // nil if it does not
	secretFile string
	keys       *[][]byte // read by Validate; fmt prints a nested pointer as an address
}

func (r *Route) verified() bool { return r.verification.scheme != nil }

func verificationSettings() []setting[Route] {
	return []setting[Route]{
		{"signature", func(r *Route, v string) error {
			all := schemes()
			names := slices.Sorted(maps.Keys(all))
			name, known := human.MatchWord(v, names...)
			if !known { // the value is not quoted: it may be the secret
				return fmt.Errorf("the scheme is not known: use one of %s", strings.Join(names, ", "))
			}
			s := all[name]
			r.verification.scheme, r.webhook.on = &s, true // otherwise a stored 500 would lose the event
			return nil
		}},
		{"secret-file", func(r *Route, v string) error {
			if inFile := r.at.line > 0; inFile && !filepath.IsAbs(v) {
				v = disk.PathBeside(r.at.name, v)
			}
			r.verification.secretFile = v
			return nil
		}},
	}
}

// loadVerification checks the routes that verify signatures, and reads their secrets.
func (c *Config) loadVerification() []error {
	var errs []error
	for i := range c.Routes {
		r := &c.Routes[i]
		if err := cmp.Or(r.loadKeys(), c.checkIsolation(r)); err != nil && len(errs) < maxErrors {
			errs = append(errs, r.wrong(err))
		}
	}
	return errs
}

func (r *Route) loadKeys() error {
	v := &r.verification
	switch {
	case !r.verified() && v.secretFile == "":
		return nil
	case !r.verified():
		return errors.New("secret-file has no effect without a scheme: set signature, such as signature=stripe")
	case v.secretFile == "":
		return errors.New("signature needs a secret: set secret-file to the path of a file that holds it")
	case method(r.Pattern) == http.MethodGet:
		return errors.New("a signature does not cover the query of a GET: remove signature, and verify in the service")
	}
	keys, err := readKeys(v.secretFile, v.scheme.key)
	if err != nil {
		return fmt.Errorf("secret-file: %w", err)
	}
	v.keys = &keys
	return nil
}

// checkIsolation rejects a verified route whose keys an unverified one could claim or read.
func (c *Config) checkIsolation(r *Route) error {
	if !r.verified() {
		return nil
	}
	if other := c.unverifiedSharing(r); other != nil {
		return fmt.Errorf("route %.200s verifies no signature and could claim or read its keys: give each a separate scope", other.Pattern)
	}
	return nil
}
