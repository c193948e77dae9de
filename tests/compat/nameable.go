package main

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// doors lists the exported names through which idem's own packages reach internal types.
var doors = []string{"github.com/idembolt/idem.Internal", "github.com/idembolt/idem/admin.Internal"}

// unnameable returns the places where the API, apart from its doors, exposes a type of an internal
// package. An alias is such a place too, because go doc does not show the members of its type.
func (a api) unnameable() []string {
	w := exposure{seen: make(map[string]bool)}
	for _, p := range a {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() && !slices.Contains(doors, qualified(o)) {
				w.visit(qualified(o), o.Type())
			}
		}
	}
	slices.Sort(w.problems)
	return slices.Compact(w.problems)
}

// exposure visits every type that a program can reach from an exported name.
type exposure struct {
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
	if internalPath.MatchString(name.Pkg().Path() + "/") {
		w.problems = append(w.problems, fmt.Sprintf("%s exposes %s, which users can neither name nor read about: declare it in a public package", place, t))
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
	if member.Exported() {
		w.visit(owner+"."+member.Name(), member.Type())
	}
}

func qualified(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return o.Pkg().Path() + "." + o.Name()
}
