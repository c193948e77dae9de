package main

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// compileAdapters builds each public nested module of a release with the working tree's root module, as in a program that has upgraded
// only the root. It returns a difference for each error.
func compileAdapters(root, release string) (found []difference, err error) {
	public, err := publicDirs(release)
	if err != nil {
		return nil, err
	}
	delete(public, release)
	adapters := slices.Sorted(maps.Keys(public))
	name := func(adapter string) string { return strings.TrimPrefix(adapter, release+"/") }
	for _, adapter := range adapters {
		replacements, err := useRoot(root, adapters)
		if err != nil {
			return nil, err
		}
		for _, other := range adapters {
			if other != adapter {
				replacements = append(replacements, "-replace="+path.Join(modulePath, name(other))+"="+other)
			}
		}
		failures, err := compileErrors(adapter, public[adapter], replacements)
		if err != nil {
			return nil, err
		}
		for _, failure := range failures {
			found = append(found, difference{name: "adapter " + name(adapter), failure: failure})
		}
	}
	return found, nil
}

// rootRequirement matches the version of the root module in a go.mod file.
var rootRequirement = regexp.MustCompile(regexp.QuoteMeta(modulePath) + ` (v\S+)`)

// useRoot returns the flags of go work edit that give modules the root module in that directory.
// With a replacement alone, Go would compile it again for each version that a release requires.
func useRoot(root string, modules []string) ([]string, error) {
	edits := []string{"-use=" + root}
	for _, module := range modules {
		text, err := os.ReadFile(filepath.Join(module, "go.mod"))
		if err != nil {
			return nil, err
		}
		if required := rootRequirement.FindSubmatch(text); required != nil {
			edits = append(edits, "-replace="+modulePath+"@"+string(required[1])+"="+root)
		}
	}
	return edits, nil
}

// compileErrors builds packages of a module in a temporary workspace with the given flags of go work edit.
func compileErrors(module string, packages, edits []string) (failures []string, err error) {
	workspace, err := os.MkdirTemp("", "compat")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(workspace)) }()
	if _, err := output(workspace, "go", "work", "init", module); err != nil {
		return nil, err
	}
	if _, err := output(workspace, "go", append([]string{"work", "edit"}, edits...)...); err != nil {
		return nil, err
	}
	cmd := exec.Command("go", append([]string{"build"}, packages...)...)
	cmd.Dir, cmd.Env = module, append(os.Environ(), "GOWORK="+filepath.Join(workspace, "go.work"))
	out, buildErr := cmd.CombinedOutput()
	if buildErr == nil {
		return nil, nil
	}
	for line := range strings.Lines(string(out)) {
		if strings.Contains(line, ".go:") {
			failures = append(failures, oneLine(line))
		}
	}
	if failures == nil {
		return nil, errors.Join(buildErr, errors.New(string(out)))
	}
	return failures, nil
}
