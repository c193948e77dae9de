package idemhttp

import (
	"context"
	"errors"
	"net/http"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/canonjson"
	"github.com/idembolt/idem/internal/fields"
	"github.com/idembolt/idem/internal/protocol/payload"
)

// choice is what CompareFields and IgnoreFields select. The zero value selects the whole request.
type choice struct{ bodyChoice, queryChoice fields.Choice }

// chosenQuery encodes the selected parameters, or all of a query that cannot be parsed.
func chosenQuery(raw string, c fields.Choice) string {
	if !c.All() {
		if query, err := payload.Form(raw); err == nil {
			if members, err := c.Select(query); err == nil {
				return string(canonjson.Pack(members))
			}
		}
	}
	return canonicalQuery(raw)
}

// appendChosen adds the selected fields of the body, or all of a body that cannot be parsed.
func (m *middleware) appendChosen(ctx context.Context, parts idem.Parts, h http.Header, body *spooled, c fields.Choice) (idem.Parts, error) {
	if c.None() {
		return parts, nil
	}
	if body.consumed {
		return append(parts, idem.Part{Name: consumedPart}), nil
	}
	if !c.All() {
		held := make(map[string][]byte)
		err := m.withDocument(ctx, h, body, func(doc *fields.Field) error {
			members, err := c.Select(doc)
			for _, member := range members {
				held[member.Name] = member.Value
			}
			return err
		})
		if err == nil || errors.Is(err, errSpool) {
			return appendNamed(parts, "field ", held), err
		}
	}
	return m.appendBody(ctx, parts, contentOf(h), body)
}
