package main

import (
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// addCLI builds a tree's idemctl, lists its commands and flags, and runs testdata/scenario.sh with it.
func (s *surface) addCLI(tree string) (err error) {
	testdata, err := filepath.Abs("testdata")
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "compat")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()

	if err := overlayCommands(tree, testdata, work); err != nil {
		return err
	}
	for _, program := range []string{"./cmd/idemctl", testdata + "/fixture.go"} {
		if _, err := output(tree, "go", "build", "-buildvcs=false", "-ldflags=-s", "-overlay", work+"/overlay.json", "-o", work+"/bin/", program); err != nil {
			return err
		}
	}
	// The environment is emptied so that IDEM_DB and IDEM_ADDR cannot point the scenario at a real store.
	isolated := []string{"5m", "env", "-i", "HOME=" + work, "PATH=" + work + "/bin:" + os.Getenv("PATH")}
	commands, err := output(work, "timeout", append(isolated, "idemctl", "__commands")...)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(commands)) {
		s.facts.add("%s", strings.TrimSpace(line))
	}
	steps, err := output(work, "timeout", append(isolated, "bash", testdata+"/scenario.sh")...)
	if err != nil {
		return err
	}
	for step := range slices.Chunk(strings.Split(string(steps), "\x00")[1:], 5) {
		s.addStep(step[0], step[1], step[2], step[3], step[4])
	}
	return nil
}

// overlayCommands writes work/overlay.json, which adds testdata/commands.go to the package that
// declares newRootCommand, wherever the tree has it.
func overlayCommands(tree, testdata, work string) error {
	found, err := output(tree, "grep", "-rl", "--include=*.go", "^func newRootCommand(", "cmd/idemctl")
	if err != nil {
		return fmt.Errorf("testdata/commands.go calls newRootCommand, which idemctl lacks: %w", err)
	}
	file := strings.TrimSpace(string(found))
	syntax, err := parser.ParseFile(token.NewFileSet(), filepath.Join(tree, file), nil, parser.PackageClauseOnly)
	if err != nil {
		return err
	}
	source, err := os.ReadFile(testdata + "/commands.go")
	if err != nil {
		return err
	}
	renamed := strings.Replace(string(source), "package cli", "package "+syntax.Name.Name, 1)
	replace := fmt.Appendf(nil, `{"Replace": {%q: %q}}`, filepath.Dir(file)+"/zz_compat.go", work+"/commands.go")
	return errors.Join(os.WriteFile(work+"/commands.go", []byte(renamed), 0o600), os.WriteFile(work+"/overlay.json", replace, 0o600))
}

func (s *surface) addStep(name, expected, code, stdout, stderr string) {
	const usageError = "2"
	if code != expected {
		s.failedSteps = append(s.failedSteps, fmt.Sprintf("scenario.sh: %s: exit code %s, expected %s: %s", name, code, expected, stderr))
		if code == usageError {
			return // the command or flag is newer than this tree
		}
	}
	s.facts.add("%s: exit code %s", name, code)
	s.facts.addJSON(name, stdout)
	if strings.HasSuffix(name, "-o csv") {
		header, _, _ := strings.Cut(stdout, "\n")
		for i, column := range strings.Split(header, ",") {
			s.facts.add("%s: column %d is %s", name, i+1, column)
		}
	}
}
