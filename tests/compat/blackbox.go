package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const modulePath = "github.com/idembolt/idem"

// asGoodAsPublic holds the internal names that a black-box test may use: idemctl's entry point, and the owner of a seeded record.
var asGoodAsPublic = map[string]bool{"main": true, "cli.Run": true, "procid.Self": true}

// A source is a Go file that is edited in place. Edits keep its line numbers, so that a failure points into the release.
type source struct {
	name   string // relative to the tree, with slashes
	text   []byte
	syntax *ast.File
}

func parseSource(name string, text []byte) (*source, error) {
	syntax, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	return &source{name, text, syntax}, err
}

// blank overwrites a node with spaces.
func (s *source) blank(n ast.Node) {
	span := s.text[n.Pos()-s.syntax.FileStart : n.End()-s.syntax.FileStart]
	for i, b := range span {
		if b != '\n' {
			span[i] = ' '
		}
	}
}

var (
	majorVersion = regexp.MustCompile(`/v\d+$`)
	nameAffix    = regexp.MustCompile(`^go-|[-.]go$`)
)

// imported returns the path of an import and the name by which the file refers to it.
func imported(spec *ast.ImportSpec) (importPath, name string) {
	importPath, _ = strconv.Unquote(spec.Path.Value) // the parser has checked it
	if spec.Name != nil {
		return importPath, spec.Name.Name
	}
	return importPath, nameAffix.ReplaceAllString(path.Base(majorVersion.ReplaceAllString(importPath, "")), "")
}

// A symbol is a top-level name of the package in a directory. Methods have a leading dot.
type symbol struct{ dir, name string }

// declared returns the names that disappear with a declaration. An exported method takes its type along, because the type may
// exist to implement an interface.
func declared(decl ast.Decl) (names []string) {
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if decl.Recv == nil {
			return []string{decl.Name.Name}
		}
		if !decl.Name.IsExported() {
			return []string{"." + decl.Name.Name}
		}
		for n := range ast.Preorder(decl.Recv.List[0].Type) {
			if id, ok := n.(*ast.Ident); ok {
				return []string{id.Name}
			}
		}
	case *ast.GenDecl:
		for _, spec := range decl.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, id := range spec.Names {
					names = append(names, id.Name)
				}
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "_" })
}

// uses returns the symbols of this project that a declaration may refer to. It goes by name alone, which needs no compilation
// and covers every build constraint.
func (s *source) uses(decl ast.Decl) (used []symbol) {
	dir, imports := path.Dir(s.name), make(map[string]string)
	for _, spec := range s.syntax.Imports {
		importPath, name := imported(spec)
		imports[name] = importPath
	}
	var visit func(ast.Node) bool
	visit = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			used = append(used, symbol{dir, n.Name})
		case *ast.Field: // its names declare, and refer to nothing
			ast.Inspect(n.Type, visit)
			return false
		case *ast.SelectorExpr:
			id, ok := n.X.(*ast.Ident)
			if !ok || imports[id.Name] == "" {
				used = append(used, symbol{dir, "." + n.Sel.Name})
				ast.Inspect(n.X, visit)
			} else if rest, ours := strings.CutPrefix(imports[id.Name], modulePath); ours && !asGoodAsPublic[id.Name+"."+n.Sel.Name] {
				used = append(used, symbol{path.Join(".", rest), "pkg." + n.Sel.Name})
			}
			return false
		}
		return true
	}
	ast.Inspect(decl, visit)
	return used
}

// keepBlackBox deletes from a release's tree every test and helper that depends on the product's internals, directly or through
// other helpers. It returns the Go files that remain beside the product.
func keepBlackBox(tree string, product map[string]bool) ([]*source, error) {
	private := make(map[symbol]bool)
	hide := func(s *source, decl ast.Decl, prefixes ...string) {
		for _, name := range declared(decl) {
			for _, prefix := range prefixes {
				private[symbol{path.Dir(s.name), prefix + name}] = !asGoodAsPublic[name]
			}
		}
	}
	productDirs := directories(product)
	var kept []*source
	err := fs.WalkDir(os.DirFS(tree), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.Contains(name, "testdata/") {
			return err
		}
		text, err := os.ReadFile(filepath.Join(tree, name))
		if err != nil {
			return err
		}
		s, err := parseSource(name, text)
		if err != nil {
			return err
		}
		pkg, internal := s.syntax.Name.Name, strings.Contains(name, "internal/")
		var prefixes []string // of the symbols under which other files would see this file's names
		switch {
		case !productDirs[path.Dir(name)], !product[name] && !internal && (pkg == "main" || strings.HasSuffix(pkg, "_test")):
			kept = append(kept, s)
		case pkg == "main":
			prefixes = []string{""}
		case internal || !product[name]:
			prefixes = []string{"pkg."}
		}
		for _, decl := range s.syntax.Decls {
			if f, ok := decl.(*ast.FuncDecl); !ok || f.Recv == nil {
				hide(s, decl, prefixes...)
			}
		}
		if product[name] {
			return nil
		}
		return os.Remove(filepath.Join(tree, name))
	})
	for changed := err == nil; changed; {
		changed = false
		for _, s := range kept {
			s.syntax.Decls = slices.DeleteFunc(s.syntax.Decls, func(decl ast.Decl) bool {
				if !slices.ContainsFunc(s.uses(decl), func(used symbol) bool { return private[used] }) {
					return false
				}
				s.blank(decl)
				hide(s, decl, "")
				if !strings.HasSuffix(s.name, "_test.go") {
					hide(s, decl, "pkg.")
				}
				changed = true
				return true
			})
		}
	}
	// Without its set-up, a test that starts its own binary as a child would start all tests again, recursively.
	return slices.DeleteFunc(kept, func(s *source) bool {
		dir := path.Dir(s.name)
		return strings.HasSuffix(s.name, "_test.go") && (private[symbol{dir, "TestMain"}] || private[symbol{dir, "init"}])
	}), err
}

// dropUnusedImports blanks the imports that only deleted declarations used.
func (s *source) dropUnusedImports() {
	qualifiers := map[string]bool{"_": true, ".": true}
	for n := range ast.Preorder(s.syntax) {
		if selector, ok := n.(*ast.SelectorExpr); ok {
			if id, ok := selector.X.(*ast.Ident); ok {
				qualifiers[id.Name] = true
			}
		}
	}
	for _, decl := range s.syntax.Decls {
		if group, ok := decl.(*ast.GenDecl); ok && group.Tok == token.IMPORT {
			for _, spec := range group.Specs {
				if _, name := imported(spec.(*ast.ImportSpec)); !qualifiers[name] {
					s.blank(spec)
					if !group.Lparen.IsValid() {
						s.blank(group)
					}
				}
			}
		}
	}
}
