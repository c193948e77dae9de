// Command compat reports how the working tree differs from the manual of the commit in .ci/baseline.
// Run it with .ci/compat. README.md describes the comparisons.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 1 {
		log.Fatal("usage: .ci/compat")
	}
	root, err := filepath.Abs("../..")
	if err == nil {
		err = check(context.Background(), root)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func check(ctx context.Context, root string) error {
	lines, err := os.ReadFile(filepath.Join(root, acceptedFile))
	if err != nil {
		return err
	}
	changelog, err := os.ReadFile(filepath.Join(root, changelogFile))
	if err != nil {
		return err
	}
	known, err := parseAccepted(string(lines), string(changelog))
	if err != nil {
		return err
	}
	baseline, err := unpackBaseline(root)
	if err != nil {
		return err
	}
	changed, problems, err := compareInterfaces(root, baseline)
	if err != nil {
		return err
	}
	failed, err := followManual(ctx, root, baseline)
	if err != nil {
		return err
	}
	if problems = append(problems, judge(slices.Concat(changed, failed), known)...); len(problems) > 0 {
		return fmt.Errorf("%s\n\nRestore what the baseline does. If users gain from a difference, add an upgrade step to %s and cite it in %s",
			strings.Join(problems, "\n"), changelogFile, acceptedFile)
	}
	fmt.Printf("the contract holds, with %d lines in %s\n", len(known), acceptedFile)
	return nil
}

// compareInterfaces returns the names, flags, exit codes and JSON fields that the working tree has
// lost. It also returns the problems that the working tree has by itself, which no line can accept.
func compareInterfaces(root, baseline string) (found []difference, problems []string, err error) {
	current, err := inspect(root)
	if err != nil {
		return nil, nil, fmt.Errorf("working tree: %w", err)
	}
	released, err := inspect(baseline)
	if err != nil {
		return nil, nil, fmt.Errorf("baseline: %w", err)
	}
	fmt.Printf("compared %d packages and %d facts\n", len(released.api), len(released.facts))
	for _, change := range append(released.api.brokenBy(current.api), released.facts.missingFrom(current.facts)...) {
		if !concernsOwnName(change) {
			found = append(found, difference{name: change})
		}
	}
	return found, append(current.api.unnameable(), current.failedSteps...), nil
}

// followManual runs the baseline's Examples, programs and pages with the working tree's product.
func followManual(ctx context.Context, root, baseline string) (found []difference, err error) {
	work, err := os.MkdirTemp("", "compat")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	programs, err := findPrograms(os.DirFS(baseline))
	if err != nil {
		return nil, err
	}
	if found, err = runPrograms(ctx, root, programs, work); err != nil {
		return nil, err
	}
	blocks, err := runPages(ctx, root, baseline, work)
	return append(found, blocks...), err
}

// surface is what programs can depend on in one source tree.
type surface struct {
	api         api
	facts       facts
	failedSteps []string // steps of the scenario that ended with an unexpected exit code
}

func inspect(tree string) (s surface, err error) {
	if s.api, err = loadAPI(tree); err != nil {
		return s, err
	}
	s.facts = s.api.facts()
	if err := s.facts.addOpenAPI(filepath.Join(tree, "docs/admin-api.json")); err != nil {
		return s, err
	}
	err = s.addCLI(tree)
	return s, err
}

// unpackBaseline keeps the baseline's source in the user's cache directory: Go reuses builds only if
// their path is the same. Concurrent runs share the tree, so it appears whole and never changes.
func unpackBaseline(root string) (tree string, err error) {
	name, err := os.ReadFile(filepath.Join(root, ".ci/baseline"))
	if err != nil {
		return "", err
	}
	commit := strings.TrimSpace(string(name))
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	tree = filepath.Join(cache, "idem-compat", commit)
	if exists(tree) {
		return tree, nil
	}
	if err := os.MkdirAll(filepath.Dir(tree), 0o700); err != nil {
		return "", err
	}
	work, err := os.MkdirTemp(filepath.Dir(tree), "unpacking")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	if _, err := output(root, "git", "archive", "--prefix=tree/", "-o", filepath.Join(work, "tree.tar"), commit); err != nil {
		return "", fmt.Errorf("%w\nIn a shallow clone, run git fetch --unshallow", err)
	}
	if _, err := output(work, "tar", "-xf", "tree.tar"); err != nil {
		return "", err
	}
	err = os.Rename(filepath.Join(work, "tree"), tree)
	if exists(tree) { // another run may have been faster
		return tree, nil
	}
	return "", err
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// goEnv lets each module use its go.work, which points to the other modules of the same tree.
func goEnv() []string { return append(os.Environ(), "GOWORK=") }

func output(dir, program string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, goEnv(), &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return out, nil
}
