package fields

import (
	"fmt"
	"slices"
	"strings"
)

// Spellings are the dotted paths that a written path may mean, in order of precedence. A form field can be named
// "a[0]", so a path that is valid as written comes first.
type Spellings []string

// Spell reads the path of one value: a.0.b, a[0].b, a[0]["b"], $.a[0].b, .a[0].b or the JSON Pointer /a/0/b.
func Spell(path string) (Spellings, error) { return spell(path, false) }

// SpellEach is Spell for a Choice, in which a[*].b and a[].b mean a.b: that field of every element.
func SpellEach(path string) (Spellings, error) { return spell(path, true) }

func spell(path string, each bool) (Spellings, error) {
	var all Spellings
	if CheckPath(path) == nil {
		all = append(all, path)
	}
	if names, ok := split(path, each); ok {
		if dotted := strings.Join(names, "."); dotted != path && CheckPath(dotted) == nil {
			all = append(all, dotted)
		}
	}
	if all == nil {
		return nil, fmt.Errorf(`%q is not a field: write a path such as "data.object.id", "events[0].id" or "/data/id"`, path)
	}
	return all, nil
}

// split returns the names in a path, and whether its brackets are well formed.
func split(path string, each bool) (names []string, ok bool) {
	if pointer, ok := strings.CutPrefix(path, "/"); ok { // RFC 6901
		return strings.Split(strings.NewReplacer("~1", "/", "~0", "~").Replace(strings.ReplaceAll(pointer, "/", ".")), "."), true
	}
	if strings.HasPrefix(path, "$.") || strings.HasPrefix(path, "$[") {
		path = path[1:]
	}
	for path != "" {
		var name string
		switch path = strings.TrimPrefix(path, "."); {
		case each && (strings.HasPrefix(path, "[*]") || strings.HasPrefix(path, "[]")):
			_, path, _ = strings.Cut(path, "]")
			continue
		case strings.HasPrefix(path, `["`), strings.HasPrefix(path, "['"):
			name, path, ok = strings.Cut(path[2:], path[1:2]+"]")
		case strings.HasPrefix(path, "["):
			name, path, ok = strings.Cut(path[1:], "]")
		default:
			end := strings.IndexAny(path+".", ".[")
			name, path, ok = path[:end], path[end:], true
		}
		if !ok || name == "" || path != "" && path[0] != '.' && path[0] != '[' {
			return nil, false
		}
		names = append(names, name)
	}
	return names, true
}

// Text returns the first value that f has under one of the spellings: see Field.Text.
func (s Spellings) Text(f *Field) (string, error) {
	for _, path := range s {
		if value, err := f.Text(path); value != "" || err != nil {
			return value, err
		}
	}
	return "", nil
}

// Spelled returns the choice with every spelling of its paths.
func (c Choice) Spelled() Choice {
	all := func(paths []string) (spelled []string) {
		for _, path := range paths {
			spellings, _ := SpellEach(path) // an invalid path selects nothing
			spelled = slices.Concat(spelled, spellings)
		}
		return spelled
	}
	return Choice{Limited: c.Limited, Only: all(c.Only), Ignore: all(c.Ignore)}
}
