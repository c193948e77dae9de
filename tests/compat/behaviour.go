package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// notBehaviour matches the directories of a release whose tests are about its repository, its tools, its fixtures or its wording.
var notBehaviour = regexp.MustCompile(`(^|/)internal/|^(bench|docs|clients|tests/(compat|manual|repo|upgrade))`)

// notBlackBox names the tests that use only public names and yet cannot judge another version of the product.
var notBlackBox = []string{
	// They compare the release's documents or layout with the source.
	"TestChosenTestsExist", "TestDocumentsNameTests", "TestLayout", "TestLinks", "TestOpenAPI", "TestPrometheusFiles",
	// They wait for the exact words on a terminal.
	"TestCtrlCAtTheQuestion", "TestDropAsks", "TestResetJournalAsks", "TestTopOnATerminal",
	// It looks for a link in the web UI by its label.
	"TestWhatTheNextCallDealsWith",
}

// racy names, by module, the released tests that sometimes fail with any product. The working tree has corrected copies.
var racy = map[string][]string{
	"idempg": {
		"TestDoCut",    // it can cut the background removal of an earlier claim instead of its own write
		"TestWarnings", // it can stop a standby that has not yet reported its position
	},
}

// A suite is the prefix of the names of the functions that run.
type suite string

const (
	everyTest    suite = ""
	onlyExamples suite = "Example"
)

// suiteOf keeps the cost of the check constant: only the newest two releases run all their tests.
func suiteOf(commit string, releases []string) suite {
	if slices.Index(releases, commit) < len(releases)-2 {
		return onlyExamples
	}
	return everyTest
}

// runReleasedTests runs a release's black-box tests with the working tree's product, and returns their failures.
func runReleasedTests(root, commit, release string, tests suite) (found []difference, err error) {
	tree, err := os.MkdirTemp(needs.ReachableTemp(), "compat")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tree)) }()
	if err := errors.Join(os.CopyFS(tree, os.DirFS(release)), os.Chmod(tree, 0o755)); err != nil {
		return nil, err
	}
	tested, err := graft(tree, root, tests)
	if err != nil {
		return nil, err
	}
	modules := slices.Sorted(maps.Keys(tested))
	failed := make([][]difference, len(modules))
	var running errgroup.Group
	running.SetLimit(3) // the tests of nested modules mostly wait
	for i, module := range modules {
		running.Go(func() error {
			began := time.Now()
			r, err := testModule(tree, module, tested[module], tests)
			fmt.Printf("%s: module %s: %d tests passed, %d differ, %d skipped in %.0f s\n",
				commit, module, r.passed, r.failed, r.skipped, time.Since(began).Seconds())
			failed[i] = r.differences
			return err
		})
	}
	err = running.Wait()
	return slices.Concat(failed...), err
}

func testModule(tree, module string, packages []string, tests suite) (results, error) {
	args := []string{"test", "-json", "-short", "-vet=off", "-count=1", "-timeout=30m", "-run=^" + string(tests),
		"-skip=^(" + strings.Join(slices.Concat(notBlackBox, racy[module]), "|") + ")$"}
	var stderr bytes.Buffer
	cmd := exec.Command("go", append(args, packages...)...)
	cmd.Dir, cmd.Env, cmd.Stderr = filepath.Join(tree, module), append(goEnv(), "RAPID_SEED=1"), &stderr
	// Released tests assume that other users can reach the temporary directory.
	cmd.Env = append(cmd.Env, "TMPDIR="+needs.ReachableTemp())
	if module != "." {
		cmd.Env = append(cmd.Env, "IDEM_NEEDS_ALL=") // their slow tests wait for minutes on servers
	}
	events, runErr := cmd.Output()
	r, err := readResults(events)
	if err != nil || r.passed+r.failed == 0 {
		return r, fmt.Errorf("the tests of module %s did not run: %w\n%s", module, errors.Join(err, runErr), &stderr)
	}
	return r, nil
}

type results struct {
	passed, failed, skipped int
	differences             []difference
}

// readResults reads the output of go test -json. A package that does not compile or finish is an error and not a difference,
// because accepting it would hide all of its tests.
func readResults(events []byte) (r results, err error) {
	type test struct{ pkg, name string }
	output, running, explained := make(map[test][]byte), make(map[test]bool), make(map[test]bool)
	for decoder := json.NewDecoder(bytes.NewReader(events)); decoder.More(); {
		var e struct{ Action, Package, Test, Output string }
		if err := decoder.Decode(&e); err != nil {
			return r, err
		}
		t := test{path.Join(".", strings.TrimPrefix(e.Package, modulePath)), e.Test}
		switch e.Action {
		case "build-output":
			err = errors.Join(err, errors.New(strings.TrimSpace(e.Output)))
		case "output":
			output[t] = append(output[t], e.Output...)
		case "run":
			running[t] = true
		case "pass", "skip", "fail":
			delete(running, t)
		}
		switch {
		case e.Test == "":
			if e.Action == "fail" && !explained[t] {
				err = errors.Join(err, fmt.Errorf("%s failed outside its tests:\n%s", t.pkg, output[t]))
			}
		case e.Action == "pass", e.Action == "fail" && reworded(string(output[t])):
			r.passed++
		case e.Action == "skip":
			r.skipped++
		case e.Action == "fail":
			name := t.pkg + " " + t.name
			found := failures(name, string(output[t]))
			if found == nil && !explained[t] {
				found = []difference{{name, "failed without a message", string(output[t])}}
			}
			r.failed += min(1, len(found))
			r.differences = append(r.differences, found...)
		}
		if e.Action == "fail" {
			if strings.Contains(string(output[t]), "\npanic: ") {
				err = errors.Join(err, fmt.Errorf("%s %s ended its package:\n%s", t.pkg, t.name, output[t]))
			}
			for name := t.name; name != ""; explained[test{t.pkg, name}] = true {
				name = name[:max(0, strings.LastIndex(name, "/"))]
			}
		}
	}
	for t := range running {
		err = errors.Join(err, fmt.Errorf("%s %s did not finish:\n%s", t.pkg, t.name, output[t]))
	}
	return r, err
}
