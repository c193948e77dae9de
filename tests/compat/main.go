// Command compat reports how the working tree differs from the commits in .ci/releases. Run it with .ci/compat.
//
// It builds and runs the releases themselves, so there are no expected results to update. It makes four comparisons:
//
//   - Go APIs, with apidiff.
//   - Facts, one line each, about flags, routes, exit codes and JSON. Every fact about a release must hold for the working tree.
//   - Adapters. The release's nested modules must compile with the working tree's root module, whose internal packages they import.
//   - Behaviour. The release's Examples must pass with the working tree's product. So must the black-box tests, example programs and
//     CLI scripts of the newest two releases.
//
// Text for people is not compared. Every other difference fails, unless accepted.txt lists it.
package main

import (
	"bytes"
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
	if len(os.Args) < 2 {
		log.Fatal("usage: .ci/compat [COMMIT...]")
	}
	if err := check(os.Args[1], os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}

func check(root string, commits []string) error {
	files := make(map[string]string)
	for _, name := range []string{".ci/releases", guideFile, olderGuideFile, acceptedFile} {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return err
		}
		files[name] = string(text)
	}
	releases := strings.Fields(files[".ci/releases"])
	if len(commits) == 0 {
		commits = releases
	}
	for _, commit := range commits {
		if !slices.Contains(releases, commit) {
			return fmt.Errorf("%s is not in .ci/releases: choose from %s", commit, strings.Join(releases, ", "))
		}
	}
	known, err := parseAccepted(files[acceptedFile], files[guideFile]+files[olderGuideFile], releases)
	if err != nil {
		return err
	}
	current, err := inspect(root)
	if err != nil {
		return fmt.Errorf("working tree: %w", err)
	}
	if hidden := current.api.unnameable(); len(hidden) > 0 {
		return errors.New(strings.Join(hidden, "\n"))
	}
	problems := current.failedSteps
	for _, commit := range commits {
		found, err := compare(root, commit, current, suiteOf(commit, releases))
		if err != nil {
			return fmt.Errorf("release %s: %w", commit, err)
		}
		problems = append(problems, judge(commit, found, known, os.Getenv("IDEM_NEEDS_ALL") != "")...)
	}
	if len(problems) > 0 {
		return fmt.Errorf("%s\n\nRestore what the release did, as a deprecated form if necessary. If its result was wrong, add a line to %s",
			strings.Join(problems, "\n"), acceptedFile)
	}
	return nil
}

// compare returns how the working tree differs from a release.
func compare(root, commit string, current surface, tests suite) (found []difference, err error) {
	tree, err := unpackRelease(root, commit)
	if err != nil {
		return nil, err
	}
	released, err := inspect(tree)
	if err != nil {
		return nil, err
	}
	fmt.Printf("%s: compared %d packages and %d facts\n", commit, len(released.api), len(released.facts))
	for _, change := range append(released.api.brokenBy(current.api), released.facts.missingFrom(current.facts)...) {
		found = append(found, difference{name: change})
	}
	broken, err := compileAdapters(root, tree)
	if err != nil {
		return nil, err
	}
	failed, err := runReleasedTests(root, commit, tree, tests)
	return slices.Concat(found, broken, failed), err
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

// unpackRelease keeps the release's source in the user's cache directory: Go reuses builds only if
// their path is the same. Concurrent runs share the tree, so it appears whole and never changes.
func unpackRelease(root, commit string) (tree string, err error) {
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
