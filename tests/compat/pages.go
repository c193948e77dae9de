package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/idembolt/idem/tests/manual/pages"
)

// A page is a page of the baseline that can be executed.
type page struct {
	file    string
	inClone bool                     // it begins in a clone, and installs idemctl itself
	prepare func(text string) string // optional; it must keep the line numbers
}

var executedPages = []page{
	{file: "docs/choosing.md"},
	{file: "README.md", inClone: true, prepare: executableReadme},
	{file: "docs/quickstart.md", inClone: true},
	{file: "docs/tool.md", inClone: true},
	{file: "docs/service.md", inClone: true},
	{file: "docs/library.md"},
	{file: "docs/inspecting.md"},
	{file: "docs/edge.md", prepare: onlySection("Forwarding events")},
	{file: "docs/jobs.md", inClone: true},
	{file: "docs/jobs-reference.md"},
	{file: "docs/recipes.md"},
	{file: "docs/files.md"},
	{file: "docs/recovery.md"},
	{file: "docs/deploying.md"},
}

// excerpt matches a block of Go that is no whole file, and so does not begin with its path.
var excerpt = regexp.MustCompile("(?ms)^```go\n[^/].*?^```$")

// executableReadme does what the README says in words: it saves the program as main.go of the new
// module. It omits the test command and the excerpts.
func executableReadme(text string) string {
	text = strings.NewReplacer(
		"```go\npackage main\n\n", "```go\n// tool.txt\npackage main\n",
		"\ngo mod tidy\n", "\n"+`mv "$clone/tool.txt" main.go && go mod tidy`+"\n",
		"\ngo test -short ./...\n", "\n\n",
	).Replace(text)
	return excerpt.ReplaceAllStringFunc(text, func(block string) string { return strings.Repeat("\n", strings.Count(block, "\n")) })
}

func onlySection(heading string) func(string) string {
	return func(text string) string {
		before, rest, _ := strings.Cut(text, "\n## "+heading+"\n")
		section, _, _ := strings.Cut(rest, "\n## ")
		return strings.Repeat("\n", strings.Count(before, "\n")+2) + section
	}
}

// runPages executes the baseline's pages with the working tree's product.
func runPages(ctx context.Context, root, baseline, work string) ([]difference, error) {
	bin := filepath.Join(work, "bin")
	if _, err := output(root, "go", "build", "-buildvcs=false", "-o", bin+"/", "./cmd/idemctl"); err != nil {
		return nil, err
	}
	found := make([][]difference, len(executedPages))
	var running errgroup.Group
	running.SetLimit(3) // pages also wait
	for i, p := range executedPages {
		running.Go(func() (err error) {
			if found[i], err = p.run(ctx, root, baseline, bin); err != nil {
				return fmt.Errorf("%s:%w", p.file, err)
			}
			return nil
		})
	}
	err := running.Wait()
	fmt.Printf("executed %d pages\n", len(executedPages))
	return slices.Concat(found...), err
}

func (p page) run(ctx context.Context, root, baseline, bin string) (found []difference, err error) {
	source, err := os.ReadFile(filepath.Join(baseline, p.file))
	if err != nil {
		return nil, err
	}
	port, err := pages.FreePort()
	if err != nil {
		return nil, err
	}
	text := regexp.MustCompile(`\b8080\b`).ReplaceAllString(string(source), port)
	if p.prepare != nil {
		text = p.prepare(text)
	}
	if !strings.Contains(text, "\n```sh\n") {
		return nil, errors.New("1: the page has no commands")
	}

	home, err := os.MkdirTemp("", "page")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(home)) }()
	dir, gobin := filepath.Join(home, "idem"), filepath.Join(home, "bin")
	if p.inClone {
		bin, err = gobin, pages.Clone(root, dir)
	} else if err = os.Mkdir(dir, 0o700); err == nil && usesGo(text) {
		err = pages.HelloModule(ctx, root, dir)
	}
	if err != nil {
		return nil, err
	}
	faults, err := pages.Session{Dir: dir, Env: []string{
		"PATH=" + bin + ":" + os.Getenv("PATH"),
		"GOBIN=" + gobin,
		"TMPDIR=" + home,
		"XDG_STATE_HOME=" + home, // holds the default store
		"GOSUMDB=off",            // a new module would look up the checksums of cached modules
	}}.Faults(ctx, text)
	if err != nil {
		for _, fault := range faults {
			err = errors.Join(err, fault)
		}
	}
	return byBlock(p.file, faults), err
}

// byBlock returns one difference for each block that has faults, and names them all in it.
func byBlock(file string, faults []pages.Fault) (found []difference) {
	for _, f := range faults {
		name := fmt.Sprintf("%s:%d", file, f.Block)
		failure := fmt.Sprintf("line %d is not printed", f.Line)
		if f.Status != "" {
			failure = fmt.Sprintf("line %d exits with %s", f.Line, f.Status)
		}
		if last := len(found) - 1; last >= 0 && found[last].name == name {
			found[last].failure += ", " + failure
		} else {
			found = append(found, difference{name, failure, f.Error()})
		}
	}
	return found
}

// usesGo reports whether a page prints a Go program or builds one of the examples.
func usesGo(text string) bool {
	return strings.Contains(text, "\n```go\n") || strings.Contains(text, "\ngo build ")
}
