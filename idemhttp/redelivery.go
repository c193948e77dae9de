package idemhttp

import (
	"context"
	"log/slog"
	"net/url"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/input/runes"
	"github.com/idembolt/idem/internal/protocol"
)

// This file decides what may differ between two deliveries of a webhook's event. Days can pass between them, in which the
// operator edits the route. Another host or query may be another tenant, so only the configuration can excuse them.

// choiceFor returns the fields in which a delivery must match rec.
func (x *exchange) choiceFor(rec *idem.Record, lacksFields, trusted bool) choice {
	c := x.m.compared
	if lacksFields && hasPart(*rec, fields.AbsentPart) {
		c = c.unlimited()
		if trusted && x.isDetour(rec) { // a new timestamp would make rec look forged, and the event run again
			c.bodyChoice = fields.Choice{Limited: true}
		}
	}
	return c
}

// mayChange reports whether a part of a webhook's request may differ from that of rec.
func (x *exchange) mayChange(rec *idem.Record, part string, c choice) bool {
	switch m, route := x.m, x.proxied.Route; part {
	case "method":
		return false
	case "route", "host":
		return !hasPart(*rec, part)
	case protocol.CredentialsPart, protocol.CertificatePart:
		return route.AnyCredentials || !m.credentials.Compared() || !hasPart(*rec, part)
	case "path":
		return route.AnyPath && !x.isDetour(rec)
	case "query":
		return c.queryChoice.None() && !c.keepsQuery()
	case "media type":
		return true
	}
	name, isField := fieldOf(part)
	return c.bodyChoice.None() || isField && c.bodyChoice.Excludes(name)
}

// otherURLAdvice is logged when an event is rejected for its host or query.
const otherURLAdvice = "if the URL has moved or each delivery signs it anew, add " + wholeHost + " or " + wholeQuery + " to ignore-fields (IgnoreFields); " +
	"if these are separate tenants, add " + wholeHost + " or query:NAME to key-fields (KeyFields), after which recorded events can run again"

// adviceOn returns what an operator can do about a rejected request, or "".
func (x *exchange) adviceOn(p *Problem) string {
	if x.redirectStored {
		return redirectAdvice
	}
	if (x.m.webhook || len(x.m.keyFields) > 0) && (slices.Contains(p.Parts, "host") || slices.Contains(p.Parts, "query")) {
		return otherURLAdvice
	}
	return ""
}

// fieldOf returns the top-level field of the body that a part holds, unless partName has hashed its name.
func fieldOf(part string) (name string, ok bool) {
	if name, ok = strings.CutPrefix(part, "/"); !ok {
		name, ok = strings.CutPrefix(part, "field ")
	}
	return name, ok && isIdentifier(name, runes.Unicode17)
}

// matchesDelivery tries the forms of the request that match the record of an earlier delivery.
func (x *exchange) matchesDelivery(ctx context.Context, rec idem.Record, same func(idem.Parts) bool) bool {
	return same(x.asRecorded(ctx, rec)) ||
		!x.isDetour(&rec) && slices.ContainsFunc(x.proxied.Spellings, func(path string) bool { return same(x.atPath(ctx, path, rec)) })
}

// asRecorded splits the body as that of rec was split, which may have had another Content-Type, or a choice of fields that
// the route no longer has.
func (x *exchange) asRecorded(ctx context.Context, rec idem.Record) idem.Parts {
	names := rec.Fingerprint.Names()
	has := func(prefix string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })
	}
	media, chosen := "application/octet-stream", choice{}
	switch whole := has("media type"); {
	case whole && has("/"):
		media = "application/json"
	case whole && has("field "):
		media = "application/x-www-form-urlencoded"
	case whole:
	case !x.m.bodyChoice.All(): // rec may have the same choice, and lack a field that distinguishes this event
		return nil
	default:
		media, chosen.bodyChoice = x.r.Header.Get("Content-Type"), recordedChoice(names)
	}
	r := x.r.Clone(ctx)
	r.Header.Set("Content-Type", media)
	parts, err := x.m.requestParts(ctx, r, x.route, x.body.compared(), chosen)
	if err != nil {
		return nil
	}
	return parts
}

// recordedChoice selects the top-level fields that have a part.
func recordedChoice(parts []string) fields.Choice {
	chosen := fields.Choice{Limited: true}
	for _, part := range parts {
		if name, ok := fieldOf(part); ok {
			chosen.Only = append(chosen.Only, name)
		}
	}
	return chosen
}

// atPath splits the request as if it had another escaped path, under the rule that wrote rec.
func (x *exchange) atPath(ctx context.Context, path string, rec idem.Record) idem.Parts {
	decoded, err := url.PathUnescape(path)
	if err != nil {
		return nil
	}
	r := x.r.Clone(ctx)
	r.URL.Path, r.URL.RawPath = decoded, path
	return x.partsFor(ctx, r, rec)
}

// logMoved reports a replay at another path than that of the first delivery. If the two URLs are separate endpoints, the
// second has missed the event, and nothing else would show it.
func (x *exchange) logMoved(ctx context.Context, rec *idem.Record) {
	keeper, ok := x.m.guard.Store().(idem.SecretKeeper)
	if !ok || !x.m.webhook || !x.proxied.TakesEvents || x.m.logger == nil {
		return
	}
	fp, err := idem.NewFingerprint(keeper.Secret(), idem.Parts{{Name: "path", Data: []byte(x.r.URL.EscapedPath())}})
	if err == nil && hasPart(*rec, "path") && slices.Contains(rec.Fingerprint.Diff(fp), "path") {
		x.m.logger.LogAttrs(ctx, slog.LevelWarn, "event replayed at another URL: if that is a separate endpoint, give it a separate route and scope",
			slog.String("route", x.route), slog.Attr{Value: rec.Key.LogValue()}, slog.Any("parts", []string{"path"}))
	}
}
