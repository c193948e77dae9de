package runonce

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

const placeholder = "{}"

// template is the command of each.
type template struct {
	args  []string
	slots []int // the arguments in which the item replaces the placeholder
}

// newTemplate appends a placeholder if there is none. It never puts an item into the script of a shell.
func newTemplate(args []string) (template, error) {
	hasSlot := func(arg string) bool { return strings.Contains(arg, placeholder) }
	if before, _, found := strings.Cut(args[0], placeholder); found && strings.HasSuffix(before, " ") { // as parallel accepts it
		return template{}, app.Fail(app.ExitUsage, `COMMAND {} without quotes, or sh -c 'COMMAND "$1"' sh {}`,
			"%q is a command line, but each uses no shell", args[0])
	}
	if !slices.ContainsFunc(args, hasSlot) {
		args = append(slices.Clone(args), placeholder)
	}
	t, script := template{args: args}, shellScript(args)
	for i, arg := range args {
		if i != script && hasSlot(arg) {
			t.slots = append(t.slots, i)
		}
	}
	if len(t.slots) == 0 {
		return t, app.Fail(app.ExitUsage, `sh -c 'COMMAND "$1"' sh {}`, "the shell would run the item as code: pass {} after the script")
	}
	return t, nil
}

// shellScript returns the index of SCRIPT in "sh -c SCRIPT", which may follow a wrapper such as env, or -1.
func shellScript(args []string) int {
	shell := slices.IndexFunc(args, func(arg string) bool {
		return slices.Contains([]string{"sh", "ash", "bash", "dash", "fish", "ksh", "zsh"}, strings.TrimSuffix(filepath.Base(arg), ".exe"))
	})
	inline := false
	for i := shell + 1; shell >= 0 && i < len(args); i++ {
		switch arg := args[i]; {
		case strings.HasPrefix(arg, "--"):
		case strings.HasPrefix(arg, "-"), strings.HasPrefix(arg, "+"):
			inline = inline || strings.Contains(arg, "c")
			if strings.ContainsAny(arg, "oO") { // -o pipefail
				i++
			}
		case inline:
			return i
		default:
			return -1
		}
	}
	return -1
}

// expand returns the command of an item that runs in the given one of the --jobs slots, from 1.
func (t template) expand(it item, _ int) []string {
	argv := slices.Clone(t.args)
	for _, i := range t.slots {
		argv[i] = strings.ReplaceAll(argv[i], placeholder, it.text)
	}
	return argv
}

// fixedProgram reports whether all items start the same program.
func (t template) fixedProgram() bool { return t.slots[0] != 0 }
