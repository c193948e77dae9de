package idemhttp

import (
	"context"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/protocol"
)

// These parts have no data. They record how a fingerprint was made.
const (
	// emptyFormPart marks a form that was parsed and had no fields. Older records lack this part,
	// and show every parsed form as an empty body.
	emptyFormPart = "empty form"
	// consumedPart replaces a body that other code consumed. Only older records have it.
	consumedPart = "consumed body"
	// allFieldsPart marks a route with "compare-fields: all". Older records lack this part: see
	// allAsField. It also marks a route whose list leaves the query compared: see partsFor.
	allFieldsPart = "all fields"
	// spelledPart marks a route whose compared fields include a path such as a[0].b. In a record
	// without this part, that is only the name of a field: see asWritten.
	spelledPart = "field paths"
)

// input returns the parts of the request, followed by extra, and the rules that compare them with a record. The rules parse the
// body again rather than keep the parts, which can be much larger than a compressed body, for as long as the call lasts.
//
// Unless a webhook's request is trusted, only the handler can distinguish it from a forgery. The unfinished record of a forgery must
// not block the event, so it matches any input.
func (x *exchange) input(ctx context.Context, trusted bool, extra ...idem.Part) (idem.Parts, private.Rules, error) {
	parts, lacksFields, err := x.comparedParts(ctx, x.r)
	if err != nil {
		return nil, private.Rules{}, err
	}
	if !x.choosesFields() && x.isEmptyForm() {
		parts = append(parts, idem.Part{Name: emptyFormPart})
	}
	if x.spellsPaths() {
		parts = append(parts, idem.Part{Name: spelledPart})
	}
	if x.proxied.CompareAll || x.m.compared.keepsQuery() {
		parts = append(parts, idem.Part{Name: allFieldsPart})
	}
	var in private.Rules
	in.Uncompared = func(rec idem.Record, part string) bool {
		return x.uncompared(rec, part, x.choiceFor(&rec, lacksFields, trusted))
	}
	in.Matches = func(rec idem.Record, same func(idem.Parts) bool) bool {
		if x.m.webhook && !trusted && rec.Kind == kind && !rec.State.Finished() {
			return true
		}
		sameWith := func(form idem.Parts, headers headerChoice) bool {
			if form != nil {
				form = x.complete(form, headers, extra)
			}
			return same(form)
		}
		if x.m.headers.chosen() && sameWith(x.wholeParts(ctx, rec), headerChoice{}) {
			return true // a record written before headers were chosen
		}
		sameRequest := func(form idem.Parts) bool { return sameWith(form, x.m.headers) }
		return x.matchesUnderGo126(ctx, rec, sameRequest) || x.matches(ctx, rec, sameRequest)
	}
	if x.body.consumed && slices.ContainsFunc(parts, isConsumedPart) {
		in.Admit = rejectConsumed
	}
	if x.m.webhook {
		in.Retention.Default = expiry.WebhookRetention
		in.Supersedes = func(rec idem.Record, _ bool) bool { return rec.Imported() && x.m.importedFailure(rec) }
	}
	return x.complete(parts, x.m.headers, extra), in, nil
}

// complete adds the parts that do not depend on how the URL and the body are split.
func (x *exchange) complete(form idem.Parts, headers headerChoice, extra idem.Parts) idem.Parts {
	return append(append(x.caller.AppendTo(form), headers.part(x.r.Header)), extra...)
}

// matches tries the forms in which an earlier request may have been recorded. A mismatch names the parts of the last one.
func (x *exchange) matches(ctx context.Context, rec idem.Record, same func(idem.Parts) bool) bool {
	return x.matchesRedirected(ctx, rec, same) ||
		x.m.bodyChoice.Limited && same(x.partsFor(ctx, x.r, rec)) ||
		x.choosesFields() && same(x.wholeParts(ctx, rec)) || // a record written before fields were chosen
		x.spellsPaths() && same(x.asWritten(ctx, rec)) ||
		x.proxied.CompareAll && same(x.allAsField(ctx, rec)) ||
		x.m.webhook && x.matchesDelivery(ctx, rec, same) ||
		same(x.underRulesOf(ctx, rec))
}

// underRulesOf splits the request under the fingerprint rules that wrote rec. It returns nil if those are the current rules.
func (x *exchange) underRulesOf(ctx context.Context, rec idem.Record) idem.Parts {
	if x.choosesFields() || !x.isEmptyForm() && x.body.parsed == nil && !fromFirstRelease(&rec) && !hasPart(rec, emptyFormPart) {
		return nil
	}
	return x.wholeParts(ctx, rec)
}

func (x *exchange) choosesFields() bool { return !x.m.bodyChoice.All() || !x.m.queryChoice.All() }

// spellsPaths reports whether the route needs spelledPart.
func (x *exchange) spellsPaths() bool {
	written, spelled := x.m.bodyChoice, x.m.compared.bodyChoice
	return len(written.Only)+len(written.Ignore) < len(spelled.Only)+len(spelled.Ignore)
}

func hasPart(rec idem.Record, name string) bool {
	return slices.Contains(rec.Fingerprint.Names(), name)
}

func (x *exchange) isEmptyForm() bool {
	if x.r.PostForm == nil || x.body.size > 0 || x.body.parsed != nil || x.body.consumed {
		return false
	}
	form := contentOf(x.r.Header).form
	return form == asFields || form == asMultipart
}

// wholeParts splits the whole request under the rules that wrote rec. A record that holds nothing of a parsed
// form is compared without the form: a mismatch would invite the client to pay again under a new key.
func (x *exchange) wholeParts(ctx context.Context, rec idem.Record) idem.Parts {
	if fromFirstRelease(&rec) {
		return x.firstParts(rec)
	}
	body, emptyForm := x.body.compared(), hasPart(rec, emptyFormPart)
	if !emptyForm && hasPart(rec, "body") {
		body = x.body
	}
	parts, err := x.m.requestParts(ctx, x.r, x.route, body, choice{})
	if err != nil {
		return nil
	}
	if emptyForm {
		parts = append(parts, idem.Part{Name: emptyFormPart})
	}
	return parts
}

// allAsField splits the request for a record without allFieldsPart, in which "compare-fields: all"
// is the name of a field. It returns nil for a later record.
func (x *exchange) allAsField(ctx context.Context, rec idem.Record) idem.Parts {
	if hasPart(rec, allFieldsPart) {
		return nil
	}
	former := x.m.config
	CompareFields("all")(&former)
	parts, err := x.m.requestParts(ctx, x.r, x.route, x.body.compared(), former.choice)
	if err != nil {
		return nil
	}
	return parts
}

// asWritten splits the request for a record without spelledPart, which knows only dotted paths. It
// returns nil for a later record.
func (x *exchange) asWritten(ctx context.Context, rec idem.Record) idem.Parts {
	if hasPart(rec, spelledPart) {
		return nil
	}
	parts, err := x.m.requestParts(ctx, x.r, x.route, x.body.compared(), x.m.choice)
	if err != nil {
		return nil
	}
	return parts
}

// uncompared reports whether a part is left out of the comparison with rec. Bodies are, if either was consumed.
func (x *exchange) uncompared(rec idem.Record, part string, c choice) bool {
	switch part {
	case "method", "route", "host", "path", "query":
		return x.m.excludes(part) || x.m.webhook && x.mayChange(&rec, part, c)
	case protocol.CredentialsPart:
		return fromFirstRelease(&rec) && !hasPart(rec, part) || x.m.webhook && x.mayChange(&rec, part, c)
	case protocol.CertificatePart:
		return !hasPart(rec, part) || x.m.webhook && x.mayChange(&rec, part, c)
	case overridesPart, headersPart:
		return !hasPart(rec, part)
	case allFieldsPart, spelledPart, fields.AbsentPart:
		return true
	}
	if x.m.key.hashesBody() && !hasPart(rec, "media type") { // rec has chosen fields, of the same body
		return true
	}
	return x.body.consumed || hasPart(rec, consumedPart) || x.m.webhook && x.mayChange(&rec, part, c)
}

// excludes reports whether an option leaves out a part even if the record has it.
func (c *config) excludes(part string) bool {
	switch part {
	case "route":
		return !c.compareRoute
	case "host":
		return !c.compareHost || c.ignoreHost
	case "query":
		return c.ignoreQuery
	}
	return false
}
