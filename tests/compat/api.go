package main

import (
	"fmt"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// api holds the public packages of all modules by import path.
type api map[string]*types.Package

var (
	privateDir   = regexp.MustCompile(`^(internal|cmd|examples?|bench|tests|testdata|docs|node_modules|\..+)$`)
	internalPath = regexp.MustCompile(`/internal/(\w+/)*`)
	// internalPackage matches the qualifier of a type in an internal package, which may move or be renamed.
	internalPackage = regexp.MustCompile(`/internal/[\w/]+\.`)
	typeChange      = regexp.MustCompile(`: changed from (.*) to (.*)$`)
)

// publicDirs returns the directories of a tree's public packages, by the directory of their module.
func publicDirs(tree string) (map[string][]string, error) {
	files, dirs := os.DirFS(tree), make(map[string][]string)
	moduleOf := make(map[string]string)
	return dirs, fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		parent := path.Dir(name)
		switch module := moduleOf[parent]; {
		case err != nil:
			return err
		case entry.IsDir() && privateDir.MatchString(path.Base(name)):
			return fs.SkipDir
		case entry.IsDir():
			if _, err := fs.Stat(files, path.Join(name, "go.mod")); err == nil {
				module = filepath.Join(tree, name)
			}
			moduleOf[name] = module
		case strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go"):
			dirs[module] = slices.Compact(append(dirs[module], filepath.Join(tree, parent)))
		}
		return nil
	})
}

func loadAPI(tree string) (api, error) {
	modules, err := publicDirs(tree)
	if err != nil {
		return nil, err
	}
	found := make(api)
	for module, dirs := range modules {
		loaded, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedTypes, Dir: module, Env: goEnv()}, dirs...)
		if err != nil {
			return nil, err
		}
		if packages.PrintErrors(loaded) > 0 || len(loaded) == 0 {
			return nil, fmt.Errorf("the module in %s does not compile", module)
		}
		for _, p := range loaded {
			if p.Name != "main" {
				found[p.PkgPath] = p.Types
			}
		}
	}
	return found, nil
}

// brokenBy returns the incompatible changes that apidiff finds.
func (a api) brokenBy(current api) (changes []string) {
	for name, released := range a {
		if current[name] == nil {
			changes = append(changes, name+": removed")
			continue
		}
		for _, c := range apidiff.Changes(released, current[name]).Changes {
			if !c.Compatible && !onlyMoved(c.Message) {
				changes = append(changes, name+": "+c.Message)
			}
		}
	}
	slices.Sort(changes)
	return changes
}

// onlyMoved reports whether a type differs only in the path of an internal package, which no program can name. apidiff
// prints an alias by its name, so the two types may read the same; facts compares what the alias stands for.
func onlyMoved(message string) bool {
	m := typeChange.FindStringSubmatch(internalPackage.ReplaceAllString(message, "/internal."))
	return m != nil && m[1] == m[2]
}

// facts returns what apidiff ignores: JSON tags, and the contents of aliased types.
func (a api) facts() facts {
	f := make(facts)
	for _, p := range a {
		for _, name := range p.Scope().Names() {
			t, ok := p.Scope().Lookup(name).(*types.TypeName)
			if !ok || !t.Exported() {
				continue
			}
			name = p.Path() + "." + name
			f.addTags(name, t.Type())
			if t.IsAlias() {
				f.addAlias(name, types.Unalias(t.Type()))
			}
		}
	}
	return f
}

func (f facts) addTags(name string, t types.Type) {
	s, ok := t.Underlying().(*types.Struct)
	for i := 0; ok && i < s.NumFields(); i++ {
		if tag, options, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ","); tag != "" && tag != "-" {
			f.add("%s.%s is %q in JSON", name, s.Field(i).Name(), tag)
			if !strings.Contains(options, "omit") {
				f.add("%s.%s is never omitted from JSON", name, s.Field(i).Name())
			}
		}
	}
}

func (f facts) addAlias(name string, t types.Type) {
	text := func(t types.Type) string { return internalPackage.ReplaceAllString(t.String(), "/internal.") }
	member := func(o types.Object) {
		if o.Exported() {
			f.add("%s.%s is %s", name, o.Name(), text(o.Type()))
		}
	}
	f.add("%s is an alias of %s", name, text(t))
	if !internalPath.MatchString(t.String()) {
		return // apidiff compares it in the package that declares it
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for field := range s.Fields() {
			member(field)
		}
	} else {
		f.add("%s is %s", name, text(t.Underlying()))
	}
	for method := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		member(method.Obj())
	}
}
