package idemhttp

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/protocol"
)

// protectByFields is protect for a key that KeyFields names.
func (m *middleware) protectByFields(w http.ResponseWriter, r *http.Request, next http.Handler, scope string, body *spooled) {
	id, err := m.fieldKey(r, scope, body)
	switch {
	case err == nil:
		m.watchKeyHost(r)
		m.protect(w, r, next, idem.Key{Scope: scope, ID: id}, body)
	case errors.Is(err, errSpool), errors.Is(err, errBodyTooLarge), errors.Is(err, errBodyConsumed):
		m.refuse(w, r, idem.Key{Scope: scope}, bodyProblem(err), err)
	case m.missing == Allow:
		restored := r.WithContext(r.Context())
		restored.Body = body.forHandler()
		defer removeUploads(restored)
		m.unprotected(w, restored, next, err)
		m.onAnswer(r, StatusIgnored)
	default:
		m.refuseKey(w, r, err)
	}
}

func isMissing(err error) bool {
	bad, ok := errors.AsType[*idem.KeyError](err)
	return ok && bad.Reason == idem.RejectMissing
}

// fieldKey returns the id under which the request is protected.
func (m *middleware) fieldKey(r *http.Request, scope string, body *spooled) (string, error) {
	ctx := r.Context()
	if m.webhook {
		ctx = context.WithoutCancel(ctx)
	}
	id, possible, err := m.readKey(ctx, r, body)
	if err == nil || m.missing != Allow || len(possible) == 0 && !isAmbiguous(err) {
		return id, err
	}
	for _, id := range possible {
		if _, err := m.guard.Store().Get(ctx, idem.Key{Scope: scope, ID: id}); err == nil {
			return id, nil // a relabeled copy of a signed event must not run again
		}
	}
	return m.key.ambiguousID(r, body.compared()), nil // it is deduplicated, and cannot occupy an event's id
}

// readKey is keyReader.read. It returns errBodyConsumed if other code may have read the key: under Allow, every
// duplicate would run.
func (m *middleware) readKey(ctx context.Context, r *http.Request, body *spooled) (id string, possible []string, err error) {
	k := keyReader{spec: &m.key, r: r, slack: m.webhook && m.key.has(isSlackField)}
	if !m.key.needsBody(r) {
		id, err = k.id()
		return id, nil, err
	}
	if body.consumed {
		return "", nil, errBodyConsumed
	}
	err = m.withLoaded(ctx, r.Header, body.compared(), func(loaded loadedBody) (err error) {
		k.body = loaded
		id, possible, err = k.read()
		keyless := err != nil && len(possible) == 0 && !isAmbiguous(err)
		if keyless && k.docErr != nil && protocol.BodyFormatOf(loaded.plain, "") == protocol.AsXML {
			// Only then: a request that has an id without leniency must keep it, and its fingerprint.
			k.body.lenient, body.lenient = true, true
			k.doc, k.docErr = nil, nil
			id, possible, err = k.read()
		}
		return err
	})
	cut := k.docErr != nil && body.parsed == nil && body.size < r.ContentLength
	if cut && err != nil && m.missing == Allow || (isMissing(err) || m.key.has(isBodyHash)) && mayBeRemainder(r, body) {
		return "", nil, errBodyConsumed
	}
	return id, possible, err
}

func isBodyHash(from source) bool { return from.origin == bodyHash }

func (s *keySpec) needsBody(r *http.Request) bool {
	return s.format != "" || s.has(func(from source) bool {
		return from.origin == inBody || from.origin == bodyHash || from.origin == inPath && r.PathValue(from.name) == ""
	})
}

// headerKey reads KeyHeader. A webhook's sender cannot correct an id, so an optional one is never rejected: a
// malformed one is used as it is written, and an empty one is missing.
func (m *middleware) headerKey(h http.Header) (id string, absent bool, err error) {
	name := protocol.SentAs(h, m.keyHeader)
	lines := h.Values(name)
	id, err = protocol.ReadKey(h, name, m.requireUUID)
	if err == nil || !m.webhook || m.missing != Allow || m.requireUUID {
		return id, len(lines) == 0, err
	}
	if strings.Trim(strings.Join(lines, ""), "\" \t") == "" {
		return "", true, err
	}
	return ambiguousID(lines), false, nil
}
