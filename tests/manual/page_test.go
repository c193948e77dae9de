//go:build linux

package manual_test

import (
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A block is a fenced block of a page.
type block struct {
	line     int // of the opening fence
	language string
	lines    []string
}

// A command is one complete shell command.
type command struct {
	line   int // its first line in the page
	text   string
	status int
}

// A step is a block that does something, and the text block that shows its output, if any.
type step struct {
	commands []command
	output   block
}

var (
	pathComment   = regexp.MustCompile(`^(?://|#|--) ([\w./-]+)$`)
	statusComment = regexp.MustCompile(`# exit status (\d+)\s*$`)
	goRun         = regexp.MustCompile(`\bgo (run|build|install|test)\b`)
)

// parse turns a page into steps. Its errors begin with a line number.
func parse(page string) ([]step, error) {
	blocks, err := fencedBlocks(page)
	if err != nil {
		return nil, err
	}
	var steps []step
	var unused []block // files that no command has run yet
	for i, b := range blocks {
		switch file := b.file(); {
		case b.language == "sh":
			commands, err := b.commands()
			if err != nil {
				return nil, err
			}
			steps = append(steps, step{commands: commands})
			for _, c := range commands {
				unused = slices.DeleteFunc(unused, func(f block) bool { return c.runs(f.file()) })
			}
		case b.language == "text" && i > 0 && blocks[i-1].language == "sh":
			steps[len(steps)-1].output = b
		case file == "":
			return nil, fmt.Errorf("%d: unknown block: use sh, text after sh, or a file whose first line is a comment with its path", b.line)
		case slices.ContainsFunc(unused, func(f block) bool { return f.file() == file }):
			return nil, fmt.Errorf("%d: %s is replaced before a command runs it", b.line, file)
		default:
			unused = append(unused, b)
			write := fmt.Sprintf("mkdir -p %s && cat >%s <<'END OF FILE'\n%s\nEND OF FILE", path.Dir(file), file, strings.Join(b.lines, "\n"))
			steps = append(steps, step{commands: []command{{line: b.line, text: write}}})
		}
	}
	if len(unused) > 0 {
		return nil, fmt.Errorf("%d: no later command runs %s", unused[0].line, unused[0].file())
	}
	return steps, nil
}

func fencedBlocks(page string) ([]block, error) {
	var blocks []block
	open := false
	for i, line := range strings.Split(page, "\n") {
		switch trimmed := strings.TrimLeft(line, " >"); {
		case open && line == "```":
			open = false
		case open:
			last := &blocks[len(blocks)-1]
			last.lines = append(last.lines, line)
		case strings.HasPrefix(line, "```"):
			open = true
			blocks = append(blocks, block{line: i + 1, language: line[len("```"):]})
		case strings.HasPrefix(trimmed, "```"), strings.HasPrefix(trimmed, "~~~"):
			return nil, fmt.Errorf("%d: unknown block: begin the line with ```", i+1)
		}
	}
	if open {
		return nil, fmt.Errorf("%d: the block is not closed", blocks[len(blocks)-1].line)
	}
	return blocks, nil
}

// file returns the relative path that the block's first line names, or "" if the block is not a file.
func (b block) file() string {
	if b.language == "" || b.language == "text" || len(b.lines) == 0 {
		return ""
	}
	if m := pathComment.FindStringSubmatch(b.lines[0]); m != nil && filepath.IsLocal(m[1]) {
		return m[1]
	}
	return ""
}

// commands splits a sh block after each line at which bash accepts the text so far.
func (b block) commands() ([]command, error) {
	var commands []command
	start := 0
	for i, line := range b.lines {
		text := strings.Join(b.lines[start:i+1], "\n")
		switch trimmed := strings.TrimSpace(text); {
		case trimmed == "" || trimmed[0] == '#':
			start = i + 1
		case !strings.HasSuffix(line, `\`) && isComplete(text):
			c := command{line: b.line + 1 + start, text: text}
			if m := statusComment.FindStringSubmatch(line); m != nil {
				c.status, _ = strconv.Atoi(m[1])
			}
			commands, start = append(commands, c), i+1
		}
	}
	if start < len(b.lines) {
		return nil, fmt.Errorf("%d: bash cannot parse this command", b.line+1+start)
	}
	return commands, nil
}

func isComplete(text string) bool {
	check := exec.Command("bash", "-n")
	check.Env = []string{}
	check.Stdin = strings.NewReader(text + "\n")
	warning, err := check.CombinedOutput() // an open here-document is only a warning
	return err == nil && len(warning) == 0
}

// runs reports whether the command names the file or, for Go source, passes its package to a go command that compiles it.
func (c command) runs(file string) bool {
	if path.Ext(file) != ".go" {
		return strings.Contains(c.text, path.Base(file))
	}
	m := goRun.FindStringSubmatch(c.text)
	if m == nil || strings.HasSuffix(file, "_test.go") && m[1] != "test" {
		return false
	}
	if dir := path.Dir(file); dir != "." {
		return strings.Contains(c.text, dir) || strings.Contains(c.text, "./...")
	}
	return !strings.Contains(strings.ReplaceAll(c.text, "./...", ""), " ./")
}

// match checks that the lines of a text block occur in the output, in their order.
func (b block) match(output string) error {
	rest := strings.Split(output, "\n")
	for i, want := range b.lines {
		if squeeze(want) == "" {
			continue
		}
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(squeeze(want)), "…", ".*") + "$")
		at := slices.IndexFunc(rest, func(got string) bool { return pattern.MatchString(squeeze(got)) })
		if at < 0 {
			return fmt.Errorf("%d: the output lacks this line, or has it earlier:\n%s\noutput:\n%s", b.line+1+i, want, output)
		}
		rest = rest[at+1:]
	}
	return nil
}

func squeeze(line string) string {
	return strings.Join(strings.Fields(line), " ")
}
