package idemhttp

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"net/url"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/input/canonjson"
	"github.com/idembolt/idem/internal/input/runes"
	"github.com/idembolt/idem/internal/protocol"
)

const (
	// maxAlone is how many members, fields or parts of a body have a part of the
	// fingerprint of their own: idem.Parts allows 64 with those of the request.
	maxAlone         = 48
	maxPartNameBytes = 64
	otherMembers     = "other members"
	// maxLoading is how many bodies that were too large for memory are read back
	// into it at once, to be parsed.
	maxLoading = 2
)

// appendBody adds the media type of the body and the body, in the parts that it has in
// its form. One that cannot be parsed in that form is compared byte by byte: readers
// could disagree about what it says.
func (m *middleware) appendBody(ctx context.Context, parts idem.Parts, c content, body *spooled) (idem.Parts, error) {
	typed := append(parts, idem.Part{Name: "media type", Data: []byte(c.media)})
	var all idem.Parts
	var err error
	switch c.form {
	case asJSON:
		err = m.parse(ctx, body, func(data []byte) { all = appendJSON(typed, data, partName) })
	case asFields:
		err = m.parse(ctx, body, func(data []byte) { all = appendFields(typed, data) })
	case asMultipart:
		all, err = appendMultipart(typed, body, c.boundary)
	}
	if all != nil || err != nil {
		return all, err
	}
	return append(parts, idem.Part{Name: "media type", Data: []byte(c.raw)}, idem.Part{Name: "body", Data: body.digest()}), nil
}

// parse calls f with the whole body in memory. Large ones wait for their turn, so that
// many of them do not take the memory that BodyMemory spares. If ctx ends first, which
// ends the request, f is not called.
func (m *middleware) parse(ctx context.Context, body *spooled, f func([]byte)) error {
	if body.file == nil {
		f(body.memory)
		return nil
	}
	select {
	case m.loading <- struct{}{}:
		defer func() { <-m.loading }()
	case <-ctx.Done():
		return nil
	}
	data, err := body.load()
	if err != nil {
		return err
	}
	f(data)
	return nil
}

// appendJSON makes a part of each top-level member, named "/name". It returns nil for text that is
// not JSON without ambiguities.
func appendJSON(parts idem.Parts, data []byte, nameOf func(prefix, name string) string) idem.Parts {
	if !canonjson.IsObject(data) {
		whole, err := canonjson.Canonicalize(data)
		if err != nil {
			return nil
		}
		return append(parts, idem.Part{Name: "body", Data: whole})
	}
	members, others, err := canonjson.Split(data, maxAlone)
	if err != nil {
		return nil
	}
	if len(members) == 0 {
		return append(parts, idem.Part{Name: "body", Data: []byte("{}")})
	}
	for _, m := range members {
		parts = append(parts, idem.Part{Name: nameOf("/", m.Name), Data: m.Value})
	}
	if len(others) > 0 {
		parts = append(parts, idem.Part{Name: otherMembers, Data: others})
	}
	return parts
}

// appendFields makes a part of each name of an encoded form. The order of different
// names means nothing, that of the values of one name may. It returns nil for what
// does not parse.
func appendFields(parts idem.Parts, data []byte) idem.Parts {
	text := string(data)
	fields, err := url.ParseQuery(text)
	if err != nil || text != "" && !isForm(text) {
		return nil
	}
	packed := make(map[string][]byte, len(fields))
	for name, values := range fields {
		packed[name] = protocol.Pack(values)
	}
	return appendNamed(parts, "field ", packed)
}

// isForm tells a form from other text that came as one: that is what "curl -d" says of
// everything, and a token or a JSON text would be taken for the name of a field.
func isForm(text string) bool {
	hasValue := false
	for pair := range strings.SplitSeq(text, "&") {
		_, value, found := strings.Cut(pair, "=")
		if !found && pair != "" {
			return false
		}
		hasValue = hasValue || strings.Trim(value, "=") != "" // base64 ends with =
	}
	return hasValue
}

// appendNamed adds what each name of a form holds, in a part called by the name after
// the prefix, such as "field amount". Beyond maxAlone names they share one part.
func appendNamed(parts idem.Parts, prefix string, held map[string][]byte) idem.Parts {
	if len(held) == 0 {
		return append(parts, idem.Part{Name: "body"})
	}
	names := make([]string, 0, len(held))
	for name := range held {
		names = append(names, name)
	}
	slices.Sort(names)
	alone := min(len(names), maxAlone)
	for _, name := range names[:alone] {
		parts = append(parts, idem.Part{Name: partName(prefix, name), Data: held[name]})
	}
	if rest := names[alone:]; len(rest) > 0 {
		size := 0
		for _, name := range rest {
			size += 1 + 2*binary.MaxVarintLen32 + len(name) + len(held[name])
		}
		b := make([]byte, 0, size)
		for _, name := range rest { // as protocol.Pack encodes the pair, without copying it first
			b = appendText(append(b, 2), name)
			b = append(binary.AppendUvarint(b, uint64(len(held[name]))), held[name]...)
		}
		parts = append(parts, idem.Part{Name: "other " + strings.TrimSpace(prefix) + "s", Data: b})
	}
	return parts
}

// partName is the name of the part for a member or field. It is stored, logged and told
// to clients, so that one which may be content, such as an address, is replaced by a hash.
func partName(prefix, name string) string {
	if shown := prefix + name; isIdentifier(name, runes.Unicode17) && len(shown) <= maxPartNameBytes {
		return shown
	}
	return hashedName(prefix, name)
}

func hashedName(prefix, name string) string {
	sum := sha256.Sum256([]byte(name))
	return prefix + "sha256:" + hex.EncodeToString(sum[:16])
}

func isIdentifier(name string, unicode runes.Version) bool {
	for i, c := range name {
		if !unicode.IsLetter(c) && !strings.ContainsRune("_$", c) && (i == 0 || !unicode.IsDigit(c) && !strings.ContainsRune("-.[]", c)) {
			return false
		}
	}
	return name != ""
}
