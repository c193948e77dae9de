package idemhttp

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/input/fields"
)

// KeyFields takes the key from fields of the request instead of KeyHeader, and lets Methods include GET. A name is
//
//	"data.object.id"  a path in a JSON, XML or form body; in XML it starts below the root element
//	"query:order"     a query parameter
//	"header:X-Topic"  a header
//	"path:bot"        a path parameter, from Request.PathValue
//	"host:*"          the host, in lower case and without its port or a final dot
//	"events[*].id"    that field of every element of a JSON array, for batches: one id cannot protect several events
//	"body:sha256"     the hash of the decompressed body, for batches without ids
//	"a.id|b.id"       the first of these that has a value; each alternative has separate keys
//	"MsgId?"          a part that may be absent
//	"format:json"     no value: the body and its Content-Type must be JSON, or likewise "format:xml" or "format:form",
//	                  and the query must not contradict the body
//
// A path may also be written events[0].id, $.a.b, a["b"] or /a/b. It also finds a field with
// exactly that name, but a body with both a field "a.b" and an object "a" is ambiguous.
//
// With [*], other elements or another order are another key, and a batch of one has the same key as
// with [0]. An empty array has no value. Nor has one in which an element lacks the field, unless
// the name ends in "?".
//
// Several values are joined by colons. If a required one is absent, null or empty, the key is missing. A key that is
// missing, unreadable or ambiguous gets 400, except under MissingKey(Allow). There, an ambiguous request is deduplicated
// by its bytes and cannot claim an id, and the others pass unprotected. The handler receives the body unchanged.
//
// Changing the names, even by an optional part or an alternative, can change the ids, so earlier
// requests run again. So can moving from KeyHeader to "header:", which keeps the quotes of a key. A
// later KeyFields replaces the whole list.
func KeyFields(names ...string) Option {
	return func(c *config) { c.keyFields = slices.Clone(names) }
}

// CompareFields compares only the named fields of the body, written as for KeyFields; items[*].price and
// items.price mean every element. The query is compared whole, unless the list names parameters:
// then only those are. Without names, neither body nor query is compared. Method, host, route, path
// and credentials are unaffected, and so are the headers Content-Range, Destination and Upload-*.
//
// "header:X-Operation" compares that header too, and "header:X-Amz-*" all with that prefix. A list
// that names only headers leaves the body and the query compared whole.
//
// A request that has none of the named fields is compared whole, less IgnoreFields, so that a misspelled
// name cannot make all requests match. If some requests lack the fields, also name one that all have.
//
// After the list is changed or removed, retries of earlier requests can get 422. A later
// CompareFields replaces the whole list.
func CompareFields(names ...string) Option {
	return func(c *config) {
		headers, others := cutHeaders(names)
		limited := len(others) > 0 || len(headers) == 0
		c.headers.added = headers
		c.bodyChoice.Limited, c.queryChoice.Limited = limited, limited
		c.bodyChoice.Only, c.queryChoice.Only = splitFields(others)
	}
}

// IgnoreFields excludes the named body fields and query parameters, written as for KeyFields, from comparison. Use it
// for those that a retry changes, such as a timestamp or signature. It takes precedence over CompareFields.
// New rejects a body field if every key includes "body:sha256", which covers that field too.
//
// "header:Upload-Checksum" or "header:Upload-*" excludes headers that are compared by default or by
// CompareFields. It does not affect the media type or Credentials.
//
// For a URL that has moved, "host:*" excludes the host and "query:*" the whole query. Unlike a single parameter, these two
// also apply to existing records.
//
// After any other change to the list, or its removal, retries of earlier requests can get 422. A
// later IgnoreFields replaces the whole list.
func IgnoreFields(names ...string) Option {
	return func(c *config) {
		c.ignoreHost, c.ignoreQuery = slices.Contains(names, wholeHost), slices.Contains(names, wholeQuery)
		single := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == wholeHost || name == wholeQuery })
		c.headers.ignored, single = cutHeaders(single)
		c.bodyChoice.Ignore, c.queryChoice.Ignore = splitFields(single)
	}
}

func splitFields(names []string) (body, query []string) {
	for _, name := range names {
		if param, ok := strings.CutPrefix(name, inQuery); ok {
			query = append(query, param)
		} else {
			body = append(body, name)
		}
	}
	return body, query
}

// parseFields checks the names of fields and derives c.key and c.compared from them.
func (c *config) parseFields() (err error) {
	if len(c.keyFields) > 0 && c.requireUUID {
		return errors.New("KeyFields: cannot be combined with RequireUUID, which applies to KeyHeader")
	}
	if c.key, err = parseKeySpec(c.keyFields); err != nil {
		return fmt.Errorf("KeyFields: %w", err)
	}
	if len(c.key.parts) > 0 && !c.key.has(func(from source) bool { return from.origin != wholeHost }) {
		return errors.New("KeyFields: " + wholeHost + " is the same for all events of a tenant: add the field that holds the id")
	}
	if c.key.hashesBody() && len(c.bodyChoice.Ignore) > 0 {
		return fmt.Errorf("IgnoreFields: the key %s covers %q too, so a retry that changes it would run again: "+
			"if retries do change it, take the key from ids, as in events[*].id; otherwise stop ignoring it", bodyHash, c.bodyChoice.Ignore[0])
	}
	c.compared = choice{bodyChoice: c.bodyChoice.Spelled(), queryChoice: c.queryChoice}
	return errors.Join(
		c.headers.added.check("CompareFields"), c.headers.ignored.check("IgnoreFields"),
		checkCompared("CompareFields", c.bodyChoice.Only, c.queryChoice.Only),
		checkCompared("IgnoreFields", c.bodyChoice.Ignore, c.queryChoice.Ignore))
}

func checkCompared(option string, body, query []string) error {
	for i, path := range slices.Concat(body, query) {
		err := fields.CheckPath(path)
		if i < len(body) {
			_, err = fields.SpellEach(path)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", option, err)
		}
	}
	return nil
}
