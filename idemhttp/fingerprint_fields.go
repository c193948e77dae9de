package idemhttp

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/input/canonjson"
	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/protocol"
)

// choice is what CompareFields and IgnoreFields select. The zero value selects the whole request.
type choice struct {
	bodyChoice, queryChoice fields.Choice
	// byFields splits even a whole body as its chosen fields are, so that a later list can match them.
	byFields bool
}

// unlimited returns the choice of all but the ignored fields and parameters.
func (c choice) unlimited() choice {
	return choice{bodyChoice: c.bodyChoice.Unlimited(), queryChoice: c.queryChoice.Unlimited(), byFields: true}
}

// keepsQuery reports whether CompareFields names only fields of the body, and so leaves the query
// compared.
func (c choice) keepsQuery() bool { return len(c.bodyChoice.Only) > 0 && c.queryChoice.None() }

// comparedParts splits a request by the route's choice of fields. If the request has none of the
// compared ones, whose names may be misspelled, it is split whole, less the ignored ones.
func (x *exchange) comparedParts(ctx context.Context, r *http.Request) (_ idem.Parts, lacksFields bool, _ error) {
	c, body := x.m.compared, x.body.compared()
	if c.keepsQuery() {
		c.queryChoice = c.queryChoice.Unlimited()
	}
	parts, err := x.m.requestParts(ctx, r, x.route, body, c)
	if err != nil || slices.ContainsFunc(parts, isFieldPart) {
		return parts, false, err
	}
	if lacks, err := x.m.lacksFields(ctx, r, body); !lacks {
		return parts, false, err
	}
	parts, err = x.m.requestParts(ctx, r, x.route, body, c.unlimited())
	return append(parts, idem.Part{Name: fields.AbsentPart}), true, err
}

func isFieldPart(p idem.Part) bool { return strings.HasPrefix(p.Name, "field ") }

// lacksFields reports whether CompareFields has names, and the request none of them.
func (m *middleware) lacksFields(ctx context.Context, r *http.Request, body *spooled) (lacks bool, _ error) {
	inBody, inQuery := m.compared.bodyChoice, m.compared.queryChoice
	if len(inQuery.Only) > 0 {
		query, err := protocol.ParseForm(r.URL.RawQuery)
		lacks = err == nil && inQuery.Misses(query)
		if !lacks {
			return false, nil
		}
	}
	if len(inBody.Only) == 0 {
		return lacks, nil
	}
	err := m.withDocument(ctx, r.Header, body, func(doc *fields.Field) error {
		lacks = inBody.Misses(doc)
		return nil
	})
	if errors.Is(err, errSpool) {
		return false, err
	}
	return err == nil && lacks, nil // a body that cannot be parsed is compared whole already
}

// partsFor is comparedParts under the rule that wrote rec. In records from before the format
// "compared queries", a list hides all that it does not name, in the body and the query. It returns
// nil after an error.
func (x *exchange) partsFor(ctx context.Context, r *http.Request, rec idem.Record) (parts idem.Parts) {
	var err error
	if hasPart(rec, allFieldsPart) || hasPart(rec, fields.AbsentPart) {
		parts, _, err = x.comparedParts(ctx, r)
	} else {
		parts, err = x.m.requestParts(ctx, r, x.route, x.body.compared(), x.m.compared)
	}
	if err != nil {
		return nil
	}
	return parts
}

// chosenQuery encodes the selected parameters, or all of a query that cannot be parsed.
func chosenQuery(raw string, c fields.Choice) string {
	if !c.All() {
		if query, err := protocol.ParseForm(raw); err == nil {
			if members, err := c.Select(query); err == nil {
				return string(canonjson.Pack(members))
			}
		}
	}
	return canonicalQuery(raw)
}

// appendChosen adds the selected fields of the body, or all of a body that cannot be parsed.
func (m *middleware) appendChosen(ctx context.Context, parts idem.Parts, h http.Header, body *spooled, c choice) (idem.Parts, error) {
	if c.bodyChoice.None() {
		return parts, nil
	}
	if body.consumed {
		return append(parts, idem.Part{Name: consumedPart}), nil
	}
	if !c.bodyChoice.All() || c.byFields {
		held := make(map[string][]byte)
		err := m.withDocument(ctx, h, body, func(doc *fields.Field) error {
			members, err := c.bodyChoice.Select(doc)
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
