package main

import (
	"bytes"
	"context"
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
)

// programTimeout ends a program that hangs.
const programTimeout = time.Minute

var (
	packageMain = regexp.MustCompile(`(?m)^package main$`)
	// compilerError matches an error without its position, which is in a generated file.
	compilerError = regexp.MustCompile(`(?m)^\S+\.go:\d+:\d+: (.*)$`)
)

// runPrograms compiles programs with the working tree's modules, and runs those that state their output.
func runPrograms(ctx context.Context, root string, programs []program, work string) ([]difference, error) {
	// As in go test, each directory gets its own binary, because the imports of two may conflict.
	byDir := make(map[string][]program)
	for _, p := range programs {
		byDir[path.Dir(p.name)] = append(byDir[path.Dir(p.name)], p)
	}
	dirs := slices.Sorted(maps.Keys(byDir))
	found := make([][]difference, len(dirs))
	var running errgroup.Group
	running.SetLimit(2)
	for i, dir := range dirs {
		running.Go(func() error {
			scratch, err := os.MkdirTemp(work, "")
			if err != nil {
				return err
			}
			o := overlay{module: filepath.Join(root, byDir[dir][0].module), scratch: scratch, files: make(map[string]string)}
			if found[i], err = o.run(ctx, byDir[dir]); err != nil {
				return fmt.Errorf("the programs of %s: %w", dir, err)
			}
			return os.RemoveAll(scratch)
		})
	}
	err := running.Wait()
	fmt.Printf("checked %d Examples and programs\n", len(programs))
	return slices.Concat(found...), err
}

// overlayDir is the directory of a module in which the go command sees the overlay's packages.
const overlayDir = "zzcompat"

// An overlay adds packages to a module of the working tree without changing its files.
type overlay struct {
	module, scratch string
	files           map[string]string
}

func (o overlay) add(pkg string, sources ...string) (err error) {
	for i, source := range sources {
		name := fmt.Sprintf("%s-%d.go", pkg, i)
		file := filepath.Join(o.scratch, name)
		o.files[filepath.Join(o.module, overlayDir, pkg, name)] = file
		err = errors.Join(err, os.WriteFile(file, []byte(source), 0o600))
	}
	replacements, jsonErr := json.Marshal(struct{ Replace map[string]string }{o.files})
	return errors.Join(err, jsonErr, os.WriteFile(o.scratch+"/overlay.json", replacements, 0o600))
}

// run makes each program a separate package, so that one that does not compile hides no other.
// Linking takes longer than compiling, so one binary has them all, and its argument selects one.
func (o overlay) run(ctx context.Context, programs []program) (found []difference, err error) {
	for i, p := range programs {
		sources := []string{"package program\nfunc Main() { main() }\n"}
		for _, file := range p.files {
			sources = append(sources, packageMain.ReplaceAllString(file, "package program"))
		}
		if err := o.add(fmt.Sprint("p", i), sources...); err != nil {
			return nil, err
		}
	}
	compiled, err := o.compile()
	if err != nil {
		return nil, err
	}
	var runnable []program
	var imports, cases strings.Builder
	for i, p := range programs {
		switch pkg := compiled[fmt.Sprint("p", i)]; {
		case pkg.ImportPath == "":
			return nil, fmt.Errorf("the go command did not list %s", p.name)
		case pkg.Export == "":
			found = append(found, pkg.difference(p.name))
		case p.runs:
			runnable = append(runnable, p)
			fmt.Fprintf(&imports, "import p%d %q\n", i, pkg.ImportPath)
			fmt.Fprintf(&cases, "case %q: p%d.Main()\n", p.name, i)
		}
	}
	if len(runnable) == 0 {
		return found, nil
	}
	const dispatcher = "package main\nimport \"os\"\n%sfunc main() {\nswitch os.Args[1] {\n%s}\n}\n"
	if err := o.add("all", fmt.Sprintf(dispatcher, &imports, &cases)); err != nil {
		return nil, err
	}
	binary := filepath.Join(o.scratch, "all")
	if _, err := output(o.module, "go", "build", "-buildvcs=false", "-overlay", o.scratch+"/overlay.json", "-o", binary, "./"+overlayDir+"/all"); err != nil {
		return nil, err
	}
	for _, p := range runnable {
		dir, err := os.MkdirTemp(o.scratch, "")
		if err != nil {
			return nil, err
		}
		if d := p.run(ctx, binary, dir); d.failure != "" {
			found = append(found, d)
		}
	}
	return found, nil
}

// A listedPackage is what go list reports. Export is empty if the package does not compile.
type listedPackage struct {
	ImportPath, Export string
	Error              *struct{ Err string }
	DepsErrors         []struct{ Err string }
}

// compile returns the overlay's packages by the name of their directory.
func (o overlay) compile() (map[string]listedPackage, error) {
	out, err := output(o.module, "go", "list", "-e", "-export", "-json=ImportPath,Export,Error,DepsErrors",
		"-overlay", o.scratch+"/overlay.json", "./"+overlayDir+"/...")
	if err != nil {
		return nil, err
	}
	compiled := make(map[string]listedPackage)
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var pkg listedPackage
		if err := list.Decode(&pkg); err != nil {
			return nil, err
		}
		compiled[path.Base(pkg.ImportPath)] = pkg
	}
	return compiled, nil
}

func (pkg listedPackage) difference(name string) difference {
	errs := pkg.DepsErrors
	if pkg.Error != nil {
		errs = append(errs, *pkg.Error)
	}
	var reasons []string
	for _, e := range errs {
		matches := compilerError.FindAllStringSubmatch(e.Err, -1)
		for _, m := range matches {
			reasons = append(reasons, m[1])
		}
		if matches == nil {
			reasons = append(reasons, oneLine(e.Err))
		}
	}
	return difference{name: name, failure: "does not compile: " + strings.Join(slices.Compact(reasons), " / ")}
}

// run returns a difference without a failure if the program prints its output.
func (p program) run(ctx context.Context, binary, dir string) difference {
	ctx, cancel := context.WithTimeout(ctx, programTimeout)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, binary, p.name)
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = dir, &stderr, time.Second
	out, err := cmd.Output()
	d := difference{name: p.name, detail: fmt.Sprintf("got:\n%s\nwant:\n%s\n%s", out, p.output, &stderr)}
	if err != nil {
		d.failure = "ends with " + err.Error()
	} else if lines := unexpectedLines(p.lines(string(out)), p.lines(p.output)); lines != nil {
		d.failure = "prints " + strings.Join(lines, " / ")
	}
	return d
}

func (p program) lines(text string) []string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if p.unordered {
		slices.Sort(lines)
	}
	return lines
}

// unexpectedLines returns the lines of got that differ from the same line of want.
func unexpectedLines(got, want []string) (unexpected []string) {
	for i := range max(len(got), len(want)) {
		switch {
		case i >= len(got):
			unexpected = append(unexpected, "(no line)")
		case i >= len(want) || got[i] != want[i]:
			unexpected = append(unexpected, got[i])
		}
	}
	return unexpected
}
