package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/doc"
	"go/format"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A program is an Example of the baseline, or a complete program on one of its pages.
type program struct {
	name      string   // it begins with the directory of the Example or page
	module    string   // the directory of its module, relative to the tree
	files     []string // of package main
	runs      bool     // otherwise it is only compiled
	output    string
	unordered bool
}

var (
	undocumentedDir = regexp.MustCompile(`^(internal|tests|testdata|node_modules|zh|\..+)$`)
	printedProgram  = regexp.MustCompile("(?ms)^```go\n((?://[^\n]*\n)*package main\n.*?)^```$")
	printedOutput   = regexp.MustCompile("(?ms)^\n```\n(.*?)^```$")
	exampleFunc     = regexp.MustCompile(`(?m)^func Example`)
)

// selfContained lists the pages whose program needs no server, ends by itself, and has its output
// in a block without a language.
var selfContained = []string{"idemconnect/README.md", "idemgrpc/README.md"}

// findPrograms returns a tree's Examples, and the programs on the pages that runPages omits.
func findPrograms(tree fs.FS) (all []program, err error) {
	err = fs.WalkDir(tree, ".", func(file string, entry fs.DirEntry, err error) error {
		var found []program
		switch {
		case err != nil:
		case entry.IsDir() && undocumentedDir.MatchString(path.Base(file)):
			return fs.SkipDir
		case strings.HasSuffix(file, "_test.go"):
			found, err = examplesIn(tree, file)
		case strings.HasSuffix(file, ".md") && file != "README.zh-CN.md":
			found, err = programsOn(tree, file)
		}
		all = append(all, found...)
		return err
	})
	return all, err
}

func moduleOf(tree fs.FS, file string) string {
	dir := path.Dir(file)
	if _, err := fs.Stat(tree, path.Join(dir, "go.mod")); err == nil || dir == "." {
		return dir
	}
	return moduleOf(tree, dir)
}

func programsOn(tree fs.FS, file string) (found []program, err error) {
	text, err := fs.ReadFile(tree, file)
	if err != nil || slices.ContainsFunc(executedPages, func(p page) bool { return p.file == file }) {
		return nil, err
	}
	omitted, err := omittedFiles(tree, path.Dir(file))
	if err != nil {
		return nil, err
	}
	for _, at := range printedProgram.FindAllSubmatchIndex(text, -1) {
		p := program{
			name:   fmt.Sprintf("%s:%d", file, 1+bytes.Count(text[:at[0]], []byte("\n"))),
			module: moduleOf(tree, file),
			files:  append([]string{string(text[at[2]:at[3]])}, omitted...),
			runs:   slices.Contains(selfContained, file),
		}
		if shown := printedOutput.FindSubmatch(text); p.runs && shown != nil {
			p.output = string(shown[1])
		}
		found = append(found, p)
	}
	return found, nil
}

// omittedFiles returns the other files of the program in dir/example, whose main.go is what the
// README of a module prints.
func omittedFiles(tree fs.FS, dir string) (files []string, err error) {
	names, err := fs.Glob(tree, path.Join(dir, "example/*.go"))
	for _, name := range names {
		if path.Base(name) != "main.go" && !strings.HasSuffix(name, "_test.go") {
			text, readErr := fs.ReadFile(tree, name)
			files, err = append(files, string(text)), errors.Join(err, readErr)
		}
	}
	return files, err
}

// examplesIn turns each Example of a file into the complete program that its documentation shows.
// That program has only the declarations which the Example needs, so no other can break it.
func examplesIn(tree fs.FS, file string) (found []program, err error) {
	text, err := fs.ReadFile(tree, file)
	if err != nil || !exampleFunc.Match(text) {
		return nil, err
	}
	positions := token.NewFileSet()
	syntax, err := withHelpers(tree, positions, file)
	if err != nil {
		return nil, err
	}
	for _, example := range doc.Examples(syntax) {
		if !bytes.Contains(text, []byte("func Example"+example.Name+"(")) {
			continue // it came with a helper
		}
		name := path.Join(path.Dir(file), "Example"+example.Name)
		if example.Play == nil {
			return nil, fmt.Errorf("%s uses a name that its package does not declare", name)
		}
		var source strings.Builder
		if err := format.Node(&source, positions, example.Play); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		found = append(found, program{
			name: name, module: moduleOf(tree, file), files: []string{source.String()},
			runs: example.Output != "" || example.EmptyOutput, output: example.Output, unordered: example.Unordered,
		})
	}
	return found, nil
}

// withHelpers joins a file with the files of its package that declare the names which it uses,
// because go/doc looks at only one file.
func withHelpers(tree fs.FS, positions *token.FileSet, file string) (*ast.File, error) {
	siblings, err := fs.Glob(tree, path.Join(path.Dir(file), "*.go"))
	if err != nil {
		return nil, err
	}
	var joined *ast.File
	var pkg string
	var imports []string
	var declarations []byte
	for _, name := range append([]string{file}, siblings...) {
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return nil, err
		}
		syntax, err := parser.ParseFile(token.NewFileSet(), name, text, 0)
		if err != nil {
			return nil, err
		}
		if joined != nil && (syntax.Name.Name != pkg || !declaresAny(syntax, joined.Unresolved)) { //nolint:staticcheck // go/doc also resolves names this way
			continue
		}
		pkg = syntax.Name.Name
		for _, spec := range syntax.Imports {
			if line := string(text[spec.Pos()-syntax.FileStart : spec.End()-syntax.FileStart]); !slices.Contains(imports, line) {
				imports = append(imports, line)
			}
		}
		declarations = append(declarations, text[importsEnd(syntax)-syntax.FileStart:]...)
		source := fmt.Sprintf("package main_test\nimport (\n%s\n)%s", strings.Join(imports, "\n"), declarations)
		if joined, err = parser.ParseFile(positions, file, source, parser.ParseComments); err != nil {
			return nil, err
		}
	}
	return joined, nil
}

func declaresAny(file *ast.File, names []*ast.Ident) bool {
	return slices.ContainsFunc(names, func(id *ast.Ident) bool { return file.Scope.Lookup(id.Name) != nil }) //nolint:staticcheck // as in withHelpers
}

func importsEnd(file *ast.File) token.Pos {
	end := file.Name.End()
	for _, decl := range file.Decls {
		if group, ok := decl.(*ast.GenDecl); ok && group.Tok == token.IMPORT {
			end = group.End()
		}
	}
	return end
}
