package idemhttp

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/protocol"
)

// The origins of a value in KeyFields, as they are written.
const (
	inBody   = ""
	inQuery  = "query:"
	inHeader = "header:"
	inPath   = "path:"
	bodyHash = "body:sha256"
)

// These name parts of the URL. No path of a field can contain their asterisk.
const (
	wholeHost  = "host:*"
	wholeQuery = "query:*"
)

// keySpec is the parsed argument of KeyFields.
type keySpec struct {
	parts []keyPart
	// literal reads the names as older keys do, with "|" and "?" as ordinary characters. It is nil
	// if that makes no difference.
	literal []keyPart
	format  protocol.BodyFormat // "" means any
}

// keyPart is one name in KeyFields.
type keyPart struct {
	written      string
	alternatives []source
	optional     bool
}

// source is where one value comes from.
type source struct {
	origin string
	name   string           // without the origin
	paths  fields.Spellings // in the body or the query
	batch  fields.Batch     // in place of paths
}

// in returns what the source finds in a document.
func (s source) in(doc *fields.Field) (fields.Found, error) {
	if s.batch != nil {
		return s.batch.Find(doc)
	}
	text, err := s.paths.Text(doc)
	return fields.Found{Text: text}, err
}

func parseKeySpec(names []string) (keySpec, error) {
	var spec keySpec
	var literal []keyPart
	hasOperators := false
	for _, name := range names {
		if format, ok := strings.CutPrefix(name, "format:"); ok && protocol.BodyFormat(format).Known() {
			if spec.format != "" {
				return keySpec{}, errors.New("a sender has one format: remove " + name)
			}
			spec.format = protocol.BodyFormat(format)
			continue
		}
		whole, wholeErr := parseSource(name)
		plain := keyPart{written: name, alternatives: []source{whole}}
		part, err := parseKeyPart(name)
		switch {
		case err != nil && wholeErr != nil:
			return keySpec{}, err
		case err != nil:
			part = plain
		case wholeErr != nil:
			plain = part
		}
		hasOperators = hasOperators || part.optional || len(part.alternatives) > 1
		spec.parts, literal = append(spec.parts, part), append(literal, plain)
	}
	if spec.format != "" && len(spec.parts) == 0 {
		return keySpec{}, fmt.Errorf("format:%s is not a key: add the field that holds the id", spec.format)
	}
	if hasOperators {
		spec.literal = literal
	}
	return spec, nil
}

func parseKeyPart(written string) (keyPart, error) {
	rest, optional := strings.CutSuffix(written, "?")
	part, names := keyPart{written: written, optional: optional}, splitAlternatives(rest)
	for _, name := range names {
		if len(names) > 1 {
			name = strings.TrimSpace(name)
		}
		s, err := parseSource(name)
		if err != nil {
			return keyPart{}, err
		}
		part.alternatives = append(part.alternatives, s)
	}
	return part, nil
}

// splitAlternatives splits text at each "|" outside brackets.
func splitAlternatives(text string) (names []string) {
	start, bracketed := 0, false
	for i, c := range text {
		switch {
		case c == '[', c == ']':
			bracketed = c == '['
		case c == '|' && !bracketed:
			names, start = append(names, text[start:i]), i+1
		}
	}
	return append(names, text[start:])
}

func parseSource(written string) (source, error) {
	if written == bodyHash || written == wholeHost {
		return source{origin: written}, nil
	}
	if name, ok := strings.CutPrefix(written, inHeader); ok {
		if !protocol.IsToken(name) {
			return source{}, fmt.Errorf("%q is not the name of a header", name)
		}
		return source{origin: inHeader, name: name}, nil
	}
	if name, ok := strings.CutPrefix(written, inQuery); ok {
		return source{origin: inQuery, name: name, paths: fields.Spellings{name}}, fields.CheckPath(name)
	}
	if strings.Contains(written, fields.EveryElement) && !strings.HasPrefix(written, inPath) {
		batch, err := fields.SpellBatch(written)
		return source{origin: inBody, name: written, batch: batch}, err
	}
	paths, err := fields.Spell(written)
	if err != nil && strings.Contains(written, "*") {
		err = fmt.Errorf("%w; the key of a batch is a path such as events[*].id, or %s", err, bodyHash)
	}
	if name, ok := strings.CutPrefix(written, inPath); ok {
		return source{origin: inPath, name: name, paths: paths}, err
	}
	return source{origin: inBody, name: written, paths: paths}, err
}

func (s *keySpec) sources() iter.Seq[source] {
	return func(yield func(source) bool) {
		for _, part := range s.parts {
			if slices.ContainsFunc(part.alternatives, func(from source) bool { return !yield(from) }) {
				return
			}
		}
	}
}

// hashesBody reports whether requests with the same key always have the same body.
func (s *keySpec) hashesBody() bool {
	return slices.ContainsFunc(s.parts, func(p keyPart) bool { return isBodyHash(p.alternatives[0]) })
}

func (s *keySpec) has(match func(source) bool) bool {
	return slices.ContainsFunc(s.parts, func(p keyPart) bool { return slices.ContainsFunc(p.alternatives, match) })
}
