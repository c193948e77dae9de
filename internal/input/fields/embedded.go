package fields

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/idembolt/idem/internal/input/jsontype"
)

// cachedPaths bounds the cache, because a program can build paths from indexes or the keys of a map.
const cachedPaths = 4096

type typedPath struct {
	of   reflect.Type
	path string
}

var promotions, _ = lru.New[typedPath, []string](cachedPaths) // only a size below 1 is an error

// WithPromoted returns the choice for a value of type t, with added paths for promoted fields. Go promotes "amount" from a struct
// that is embedded with the tag `json:"price"`, but JSON has it at "price.amount". A path that JSON has as written adds none.
func (c Choice) WithPromoted(t reflect.Type) Choice {
	c.Only, c.Ignore = withPromoted(t, c.Only), withPromoted(t, c.Ignore)
	return c
}

func withPromoted(t reflect.Type, paths []string) []string {
	all := slices.Clip(paths)
	for _, path := range paths {
		found, ok := promotions.Get(typedPath{t, path})
		if !ok {
			found = locate(t, path, nil)
			promotions.Add(typedPath{t, path}, found)
		}
		if !slices.Contains(found, path) {
			all = append(all, found...)
		}
	}
	return all
}

// locate returns the paths in the JSON of t that path stands for. outer lists the types that were entered since the path last became
// shorter, which can form a cycle.
func locate(t reflect.Type, path string, outer []reflect.Type) []string {
	if path == "" || t.Kind() == reflect.Interface || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()) {
		return []string{path}
	}
	if jsontype.IsText(t) || slices.Contains(outer, t) {
		return nil
	}
	outer = append(outer, t)
	isList := t.Kind() == reflect.Slice || t.Kind() == reflect.Array
	switch {
	case t.Kind() == reflect.Map, isList && hasIndex(path):
		first, rest, _ := strings.Cut(path, ".")
		return under(first, locate(t.Elem(), rest, nil))
	case t.Kind() == reflect.Pointer, isList:
		return locate(t.Elem(), path, outer)
	case t.Kind() == reflect.Struct:
		return locateInStruct(t, path, outer)
	}
	return nil
}

// locateInStruct prefers the fields of the JSON object itself to promoted ones.
func locateInStruct(t reflect.Type, path string, outer []reflect.Type) []string {
	var own, promoted []string
	for _, f := range jsontype.NamedFields(t) {
		name := f.JSONName
		if rest, _, exact := below(path, name); exact {
			own = append(own, under(name, locate(f.Type, rest, nil))...)
		}
		if f.Anonymous && jsontype.StructOf(f.StructField) != nil {
			promoted = append(promoted, under(name, locate(f.Type, path, outer))...)
		}
	}
	if len(own) > 0 {
		return own
	}
	return promoted
}

// under puts a name in front of each path.
func under(name string, paths []string) []string {
	for i, path := range paths {
		paths[i] = strings.TrimSuffix(name+"."+path, ".")
	}
	return paths
}
