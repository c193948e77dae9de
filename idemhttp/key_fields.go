package idemhttp

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/fields"
	"github.com/idembolt/idem/internal/protocol/payload"
)

// protectByFields is protect for a key that KeyFields names.
func (m *middleware) protectByFields(w http.ResponseWriter, r *http.Request, next http.Handler, scope string, body *spooled) {
	id, err := m.fieldKey(r, body)
	switch {
	case err == nil:
		m.protect(w, r, next, idem.Key{Scope: scope, ID: id}, body)
	case errors.Is(err, errSpool), errors.Is(err, errBodyTooLarge), errors.Is(err, errBodyConsumed):
		m.refuse(w, r, idem.Key{Scope: scope}, bodyProblem(err), err)
	case m.missing == Allow && isMissing(err):
		restored := r.WithContext(r.Context())
		restored.Body = body.reader()
		defer removeUploads(restored)
		m.unprotected(w, restored, next, err)
		m.onAnswer(r, StatusIgnored)
	default:
		m.refuseKey(w, r, err)
	}
}

func isMissing(err error) bool {
	var bad *idem.KeyError
	return errors.As(err, &bad) && bad.Reason == idem.RejectMissing
}

// fieldKey returns errBodyConsumed if other code may have read the key: under Allow, every duplicate would run.
func (m *middleware) fieldKey(r *http.Request, body *spooled) (id string, err error) {
	inBody := func(name string) bool { return !strings.HasPrefix(name, inQuery) && !strings.HasPrefix(name, inHeader) }
	if !slices.ContainsFunc(m.keyFields, inBody) {
		return m.keyIn(r, nil)
	}
	if body.consumed {
		m.countConsumed(r)
		return "", errBodyConsumed
	}
	ctx := r.Context()
	if m.webhook {
		ctx = context.WithoutCancel(ctx)
	}
	err = m.withDocument(ctx, r.Header, body.compared(), func(data []byte, doc *fields.Field) (err error) {
		id, err = m.keyIn(r, doc)
		if strings.Contains(strings.ToLower(contentOf(r.Header).raw), "urlencoded") && m.formDisagrees(data, doc) {
			return errors.New("the body is labeled as a form but has no unambiguous key when read as one")
		}
		return err
	})
	if isMissing(err) && mayBeRemainder(r, body) {
		return "", errBodyConsumed
	}
	return id, err
}

// formDisagrees detects a signed form that is wrapped in JSON or XML with another id.
func (m *middleware) formDisagrees(data []byte, doc *fields.Field) bool {
	form, err := payload.Form(string(bytes.TrimRight(data, " \t\r\n")))
	return err != nil || slices.ContainsFunc(m.keyFields, func(name string) bool {
		inDoc, docErr := doc.Text(name) // keyIn reports this error
		inForm, err := form.Text(name)
		return docErr == nil && (err != nil || inForm != "" && inForm != inDoc)
	})
}

func (m *middleware) keyIn(r *http.Request, doc *fields.Field) (string, error) {
	values := make([]string, len(m.keyFields))
	for i, name := range m.keyFields {
		var err error
		if values[i], err = fieldValue(r, doc, name); err != nil {
			return "", err
		}
	}
	if i := slices.Index(values, ""); i >= 0 {
		return "", &idem.KeyError{Reason: idem.RejectMissing, Detail: "the request has no value for " + m.keyFields[i]}
	}
	return joinKey(values), nil
}

func fieldValue(r *http.Request, doc *fields.Field, name string) (string, error) {
	if header, ok := strings.CutPrefix(name, inHeader); ok {
		if len(r.Header.Values(header)) > 1 {
			return "", errors.New("the header is given more than once")
		}
		return strings.Clone(r.Header.Get(header)), nil // as reqheader.Key does
	}
	if param, ok := strings.CutPrefix(name, inQuery); ok {
		query, err := payload.Form(r.URL.RawQuery)
		if err != nil {
			return "", err
		}
		return query.Text(param)
	}
	return doc.Text(name)
}

// joinKey derives an id that no other list of as many values has. The derivation is a stored format.
func joinKey(values []string) string {
	const hashed = "sha256:"
	id := values[0]
	if len(values) > 1 {
		escaped := make([]string, len(values))
		for i, v := range values {
			escaped[i] = strings.ReplaceAll(strings.ReplaceAll(v, "%", "%25"), ":", "%3A")
		}
		id = strings.Join(escaped, ":")
	}
	if strings.HasPrefix(id, hashed) || (idem.Key{Scope: kind, ID: id}).Validate() != nil {
		return fmt.Sprintf("%s%x", hashed, sha256.Sum256([]byte(id)))
	}
	return id
}
