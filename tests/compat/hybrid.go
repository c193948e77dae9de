package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// productFiles returns the files that a tree's public packages and commands are built from, relative to the tree.
func productFiles(tree string) (map[string]bool, error) {
	modules, err := publicDirs(tree)
	if err != nil {
		return nil, err
	}
	modules[tree] = append(modules[tree], "./cmd/idemctl")
	if cluster := filepath.Join(tree, "cmd/idemctl/idemctl-cluster"); exists(cluster) {
		modules[cluster] = []string{"."}
	}
	files := make(map[string]bool)
	for module, dirs := range modules {
		mode := packages.NeedFiles | packages.NeedEmbedFiles | packages.NeedImports | packages.NeedDeps
		loaded, err := packages.Load(&packages.Config{Mode: mode, Dir: module, Env: goEnv()}, dirs...)
		if err != nil {
			return nil, err
		}
		if packages.PrintErrors(loaded) > 0 {
			return nil, fmt.Errorf("the module in %s does not load", module)
		}
		for p := range packages.Postorder(loaded) {
			for _, file := range slices.Concat(p.GoFiles, p.OtherFiles, p.IgnoredFiles, p.EmbedFiles) {
				if name, ours := strings.CutPrefix(file, tree+"/"); ours && !strings.HasSuffix(name, "_test.go") {
					files[name] = true
				}
			}
		}
	}
	return files, nil
}

// graft turns a copy of a release into that release's black-box tests, Examples, example programs and scripts around the product
// of the working tree. It returns the packages that have tests of the suite, by module.
func graft(tree, root string, tests suite) (map[string][]string, error) {
	product, err := productFiles(root)
	if err != nil {
		return nil, err
	}
	released, err := productFiles(tree)
	if err != nil {
		return nil, err
	}
	kept, err := keepBlackBox(tree, released)
	if err != nil {
		return nil, err
	}
	tested := make(map[string][]string)
	for _, s := range kept {
		s.dropUnusedImports()
		dir := path.Dir(s.name)
		module := dir
		for !exists(filepath.Join(tree, module, "go.mod")) {
			module = path.Dir(module)
		}
		text := markLogs(ignoreWordingInGo(string(s.text), module))
		if err := errors.Join(writeFile(tree, s.name, []byte(text)), writeFile(tree, path.Join(module, wordingDir, "wording.go"), wordingSource)); err != nil {
			return nil, err
		}
		if strings.HasSuffix(s.name, "_test.go") && !notBehaviour.MatchString(dir) && tests.isIn(s) {
			if pkg := filepath.Join(tree, dir); !slices.Contains(tested[module], pkg) {
				tested[module] = append(tested[module], pkg)
			}
		}
	}
	return tested, errors.Join(rewriteScripts(tree), correctRecipeZone(tree), replaceProduct(tree, root, released, product))
}

// isIn reports whether a test file has something to run. An Example runs only if it states its output.
func (tests suite) isIn(s *source) bool {
	return tests == everyTest || bytes.Contains(s.text, []byte("// Output:"))
}

func rewriteScripts(tree string) error {
	scripts, err := fs.Glob(os.DirFS(tree), "cmd/idemctl/testdata/script/*.txtar")
	for _, name := range scripts {
		err = errors.Join(err, editFile(tree, name, ignoreWordingInScript))
	}
	return errors.Join(err, editFile(tree, "cmd/idemctl/main_test.go", strings.NewReplacer(
		"RequireExplicitExec:", "ContinueOnError: true, RequireExplicitExec:", // an accepted difference must not hide the rest of its script
		"needs.Time(script)", "_ = needs.Time", // every script runs, also under -short
	).Replace))
}

// correctRecipeZone repairs tests that fail in releases 18 and 19 with any product. They advance
// the date through the zone Nights, so the day never changes for a recipe that says --tz UTC.
func correctRecipeZone(tree string) error {
	const name = "cmd/idemctl/nights_linux_test.go"
	if !exists(filepath.Join(tree, name)) {
		return nil
	}
	return editFile(tree, name, strings.NewReplacer(
		"i.paths.Replace(script)", `i.paths.Replace(strings.ReplaceAll(script, "--tz UTC", "--tz Nights"))`,
	).Replace)
}

// replaceProduct leaves the released packages that the working tree no longer has, because a test may use one: see asGoodAsPublic.
func replaceProduct(tree, root string, released, current map[string]bool) (err error) {
	replaced := directories(current)
	for name := range released {
		if replaced[path.Dir(name)] {
			err = errors.Join(err, os.Remove(filepath.Join(tree, name)))
		}
	}
	modules, listErr := output(root, "git", "ls-files", "--cached", "--others", "--exclude-standard", "--", "*go.mod", "*go.sum", "*go.work", "*go.work.sum")
	names := strings.Fields(string(modules))
	for name := range current {
		names = append(names, name)
	}
	for _, name := range names {
		text, readErr := os.ReadFile(filepath.Join(root, name))
		err = errors.Join(err, readErr, writeFile(tree, name, text))
	}
	return errors.Join(err, listErr)
}

func directories(files map[string]bool) map[string]bool {
	dirs := make(map[string]bool)
	for name := range files {
		dirs[path.Dir(name)] = true
	}
	return dirs
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func writeFile(tree, name string, text []byte) error {
	file := filepath.Join(tree, name)
	return errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, text, 0o644))
}

func editFile(tree, name string, edit func(string) string) error {
	text, err := os.ReadFile(filepath.Join(tree, name))
	if err != nil {
		return err
	}
	return writeFile(tree, name, []byte(edit(string(text))))
}
