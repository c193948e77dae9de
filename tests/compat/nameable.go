package main

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// notForUsers lists the exported names that only idem's own packages use. Their comments say so.
var notForUsers = []string{
	"github.com/idembolt/idem.BoltConfig.Internal",
	"github.com/idembolt/idem.BoltStore.Batched",
	"github.com/idembolt/idem.BoltStore.Engine",
	"github.com/idembolt/idem.BoltStore.Sift",
	"github.com/idembolt/idem.TransientStore.Sift",
	"github.com/idembolt/idem/admin.Client.Transfer",
	"github.com/idembolt/idem/admin.Client.Search",
	"github.com/idembolt/idem/admin.Client.Summarize",
	"github.com/idembolt/idem/admin.NewRecord",
}

// unnameable returns the places where the API exposes a type of an internal package that has no public alias.
func (a api) unnameable() []string {
	w := exposure{aliased: make(map[string]bool), seen: make(map[string]bool)}
	var exported []types.Object
	for _, p := range a {
		for _, name := range p.Scope().Names() {
			o := p.Scope().Lookup(name)
			if !o.Exported() {
				continue
			}
			exported = append(exported, o)
			if t, ok := o.(*types.TypeName); ok && t.IsAlias() {
				if named, ok := types.Unalias(t.Type()).(*types.Named); ok {
					w.aliased[qualified(named.Obj())] = true
				}
			}
		}
	}
	for _, o := range exported {
		if !slices.Contains(notForUsers, qualified(o)) {
			w.visit(qualified(o), o.Type())
		}
	}
	slices.Sort(w.problems)
	return slices.Compact(w.problems)
}

// exposure visits every type that a program can reach from an exported name.
type exposure struct {
	aliased  map[string]bool // by qualified name, because each module is loaded with its own copy of a type
	seen     map[string]bool
	problems []string
}

func (w *exposure) visit(place string, t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		w.visitNamed(place, t)
	case *types.Map:
		w.visit(place, t.Key())
		w.visit(place, t.Elem())
	case interface{ Elem() types.Type }:
		w.visit(place, t.Elem())
	case *types.Signature:
		for _, v := range slices.Concat(slices.Collect(t.Params().Variables()), slices.Collect(t.Results().Variables())) {
			w.visit(place, v.Type())
		}
	case *types.Struct:
		for field := range t.Fields() {
			if field.Embedded() { // users reach its members without naming its type
				w.visit(place, field.Type().Underlying())
			} else {
				w.visitMember(place, field)
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			w.visitMember(place, method)
		}
	}
}

func (w *exposure) visitNamed(place string, t *types.Named) {
	for argument := range t.TypeArgs().Types() {
		w.visit(place, argument)
	}
	name := t.Obj()
	if name.Pkg() == nil || !strings.HasPrefix(name.Pkg().Path(), "github.com/idembolt/idem") {
		return
	}
	if internalPath.MatchString(name.Pkg().Path()+"/") && !w.aliased[qualified(name)] {
		w.problems = append(w.problems, fmt.Sprintf("%s exposes %s, which users cannot name: declare a public alias", place, t))
		return
	}
	place = qualified(name)
	if w.seen[place] {
		return
	}
	w.seen[place] = true
	w.visit(place, t.Origin().Underlying())
	for method := range types.NewMethodSet(types.NewPointer(t.Origin())).Methods() {
		w.visitMember(place, method.Obj())
	}
}

func (w *exposure) visitMember(owner string, member types.Object) {
	if place := owner + "." + member.Name(); member.Exported() && !slices.Contains(notForUsers, place) {
		w.visit(place, member.Type())
	}
}

func qualified(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return o.Pkg().Path() + "." + o.Name()
}
