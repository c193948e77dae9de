//go:build unix

// Package pages executes a page of the manual as one bash session, without a terminal. Each fenced
// block of the page is one of these:
//
//   - sh: commands. Each must exit with 0, unless its last line ends with the comment
//     "# exit status N".
//   - text, as the next block after sh: lines that the block prints on either stream, in this order.
//     Other lines may lie between them, runs of blanks are equal, and "…" matches any text within a
//     line.
//   - Any other language: a whole file, whose first line is a comment with its relative path. A
//     later command must run it.
package pages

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

// A Block is a fenced block of a page.
type Block struct {
	Line     int // of the opening fence
	Language string
	Lines    []string
}

// A command is one complete shell command.
type command struct {
	line   int // its first line in the page
	text   string
	status int
}

// A step is a block that does something, and the text block that shows its output, if any.
type step struct {
	line     int // of the block
	commands []command
	output   Block
}

var (
	pathComment   = regexp.MustCompile(`^(?://|#|--) ([\w./-]+)$`)
	statusComment = regexp.MustCompile(`# exit status (\d+)\s*$`)
	goRun         = regexp.MustCompile(`\bgo (run|build|install|test)\b`)
)

// parse turns a page into steps. Its errors begin with a line number.
func parse(page string) ([]step, error) {
	blocks, err := Blocks(page)
	if err != nil {
		return nil, err
	}
	var steps []step
	var unused []Block // files that no command has run yet
	for i, b := range blocks {
		switch file := b.file(); {
		case b.Language == "sh":
			commands, err := b.commands()
			if err != nil {
				return nil, err
			}
			steps = append(steps, step{line: b.Line, commands: commands})
			for _, c := range commands {
				unused = slices.DeleteFunc(unused, func(f Block) bool { return c.runs(f.file()) })
			}
		case b.Language == "text" && i > 0 && blocks[i-1].Language == "sh":
			steps[len(steps)-1].output = b
		case file == "":
			return nil, fmt.Errorf("%d: unknown block: use sh, text after sh, or a file whose first line is a comment with its path", b.Line)
		case slices.ContainsFunc(unused, func(f Block) bool { return f.file() == file }):
			return nil, fmt.Errorf("%d: %s is replaced before a command runs it", b.Line, file)
		default:
			unused = append(unused, b)
			write := fmt.Sprintf("mkdir -p %s && cat >%s <<'END OF FILE'\n%s\nEND OF FILE", path.Dir(file), file, strings.Join(b.Lines, "\n"))
			steps = append(steps, step{line: b.Line, commands: []command{{line: b.Line, text: write}}})
		}
	}
	if len(unused) > 0 {
		return nil, fmt.Errorf("%d: no later command runs %s", unused[0].Line, unused[0].file())
	}
	return steps, nil
}

// Blocks returns the fenced blocks of a page. Its errors begin with a line number.
func Blocks(page string) ([]Block, error) {
	var blocks []Block
	open := false
	for i, line := range strings.Split(page, "\n") {
		switch trimmed := strings.TrimLeft(line, " >"); {
		case open && line == "```":
			open = false
		case open:
			last := &blocks[len(blocks)-1]
			last.Lines = append(last.Lines, line)
		case strings.HasPrefix(line, "```"):
			open = true
			blocks = append(blocks, Block{Line: i + 1, Language: line[len("```"):]})
		case strings.HasPrefix(trimmed, "```"), strings.HasPrefix(trimmed, "~~~"):
			return nil, fmt.Errorf("%d: unknown block: begin the line with ```", i+1)
		}
	}
	if open {
		return nil, fmt.Errorf("%d: the block is not closed", blocks[len(blocks)-1].Line)
	}
	return blocks, nil
}

// file returns the relative path that the block's first line names, or "" if the block is not a file.
func (b Block) file() string {
	if b.Language == "" || b.Language == "text" || len(b.Lines) == 0 {
		return ""
	}
	if m := pathComment.FindStringSubmatch(b.Lines[0]); m != nil && filepath.IsLocal(m[1]) {
		return m[1]
	}
	return ""
}

// commands splits a sh block after each line at which bash accepts the text so far.
func (b Block) commands() ([]command, error) {
	var commands []command
	start := 0
	for i, line := range b.Lines {
		text := strings.Join(b.Lines[start:i+1], "\n")
		switch trimmed := strings.TrimSpace(text); {
		case trimmed == "" || trimmed[0] == '#':
			start = i + 1
		case !strings.HasSuffix(line, `\`) && isComplete(text):
			c := command{line: b.Line + 1 + start, text: text}
			if m := statusComment.FindStringSubmatch(line); m != nil {
				c.status, _ = strconv.Atoi(m[1])
			}
			commands, start = append(commands, c), i+1
		}
	}
	if start < len(b.Lines) {
		return nil, fmt.Errorf("%d: bash cannot parse this command", b.Line+1+start)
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

// missing returns a fault for each line of a text block that the output lacks, or has out of order.
func (b Block) missing(output string) (faults []Fault) {
	rest := strings.Split(output, "\n")
	for i, want := range b.Lines {
		if squeeze(want) == "" {
			continue
		}
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(squeeze(want)), "…", ".*") + "$")
		at := slices.IndexFunc(rest, func(got string) bool { return pattern.MatchString(squeeze(got)) })
		if at < 0 {
			faults = append(faults, Fault{Line: b.Line + 1 + i, Problem: "the output lacks this line, or has it earlier", Text: want, Output: output})
		}
		rest = rest[at+1:]
	}
	return faults
}

func squeeze(line string) string {
	return strings.Join(strings.Fields(line), " ")
}
