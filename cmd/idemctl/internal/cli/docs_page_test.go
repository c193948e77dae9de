package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/manpage"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// reference builds docs/cli.md from the command tree.
type reference struct {
	strings.Builder
	root    *cobra.Command
	filters []manpage.Flag // described by their topic, and only named in each command
	ofRun   []manpage.Flag // described under run, and only named under each
}

// commandsPage returns the text of docs/cli.md.
func commandsPage() string {
	r := &reference{root: newRootCommand(&app.App{})}
	export, _, _ := r.root.Find([]string{"export"}) // it has every filter
	r.filters = slices.DeleteFunc(manpage.Flags(export.LocalFlags()), func(f manpage.Flag) bool { return !strings.HasPrefix(f.Meaning, "only ") })
	run, _, _ := r.root.Find([]string{"run"})
	r.ofRun = manpage.Flags(run.LocalFlags())

	r.block("# Commands")
	r.block("This is the help of `idemctl`, which `idemctl help` and the man pages also show. See also [JSON output](json.md)\n" +
		"and [Exit codes](exit-codes.md).")
	var listed []*cobra.Command
	for _, group := range append(r.root.Groups(), &cobra.Group{Title: "Other"}) {
		listed = append(listed, r.group(group)...)
	}
	topics := slices.DeleteFunc(newTopicCommands(), func(topic *cobra.Command) bool { return topic.Name() == "exit-codes" })
	rows := []string{"| Help topic | Subject |", "|---|---|"}
	for _, topic := range topics {
		rows = append(rows, fmt.Sprintf("| [`%s`](#%s) | %s |", topic.Name(), anchor(heading(topic)), topic.Short))
	}
	r.block(rows...)

	r.block("## Global flags")
	r.flagTable(manpage.Flags(r.root.LocalFlags()))
	for _, cmd := range listed {
		r.command("##", cmd)
	}
	for _, topic := range topics {
		r.block("## " + heading(topic))
		r.block(helpToMarkdown(topic.Long))
		if topic.Name() == "formatting" {
			r.formatTable()
		}
	}
	return strings.TrimSuffix(r.String(), "\n")
}

// heading is the title of a topic, without its "of" part.
func heading(topic *cobra.Command) string {
	title, _, _ := strings.Cut(topic.Short, " of ")
	return title
}

func (r *reference) block(lines ...string) { r.WriteString(strings.Join(lines, "\n") + "\n\n") }

// group writes the table of a group's commands, and returns them.
func (r *reference) group(group *cobra.Group) []*cobra.Command {
	var members []*cobra.Command
	rows := []string{"| " + strings.TrimSuffix(group.Title, ":") + " | Purpose |", "|---|---|"}
	for _, cmd := range r.root.Commands() {
		if cmd.GroupID == group.ID && cmd.Runnable() && !cmd.Hidden {
			members = append(members, cmd)
			rows = append(rows, fmt.Sprintf("| [`%s`](#%s) | %s |", cmd.Name(), anchor(cmd.CommandPath()), cell(cmd.Short)))
		}
	}
	r.block(rows...)
	return members
}

func (r *reference) command(level string, cmd *cobra.Command) {
	r.block(level + " " + cmd.CommandPath())
	if cmd.HasSubCommands() && cmd.Name() != "completion" {
		r.block(helpToMarkdown(cmd.Long))
		for _, sub := range cmd.Commands() {
			r.command(level+"#", sub)
		}
		return
	}
	usage := "`" + strings.TrimSuffix(cmd.UseLine(), " [flags]") + "`"
	if len(cmd.Aliases) > 0 {
		usage += " (alias `" + strings.Join(cmd.Aliases, "`, `") + "`)"
	}
	if usage != "`"+cmd.CommandPath()+"`" { // the heading says as much
		r.block(usage)
	}
	description, _, hasCodes := strings.Cut(cmd.Long, "\n\nExit codes:\n")
	r.block(helpToMarkdown(description))
	if hasCodes {
		r.block("See the [exit codes](exit-codes.md#" + anchor(cmd.CommandPath()) + ").")
	}
	r.block(fenced("sh", cmd.Example))
	r.flags(cmd)
}

// flags describes a command's flags, and only names those that another section describes.
func (r *reference) flags(cmd *cobra.Command) {
	shared, link := r.filters, "[Filters](#filters)"
	if cmd.Name() == "each" {
		shared, link = r.ofRun, "As in [`run`](#idemctl-run)"
	}
	var own []manpage.Flag
	var names []string
	for _, flag := range manpage.Flags(cmd.LocalFlags()) {
		if slices.Contains(shared, flag) {
			names = append(names, "`"+strings.Fields(flag.Syntax)[0]+"`")
		} else {
			own = append(own, flag)
		}
	}
	r.flagTable(own)
	if len(names) > 0 {
		r.block(link + ": " + strings.Join(names, ", ") + ".")
	}
}

func (r *reference) flagTable(flags []manpage.Flag) {
	if len(flags) == 0 {
		return
	}
	rows := []string{"| Flag | Meaning |", "|---|---|"}
	for _, flag := range flags {
		rows = append(rows, "| `"+flag.Syntax+"` | "+cell(flag.Meaning)+" |")
	}
	r.block(rows...)
}

// formatTable writes which commands accept which values of -o.
func (r *reference) formatTable() {
	var sets []string
	accepting := map[string][]string{}
	for name := range commands(r.root) {
		if name == "help" || name == "completion" {
			continue
		}
		formats := slices.DeleteFunc(render.FormatNames(), func(format string) bool {
			f, err := render.ParseFormat(format)
			return err != nil || !slices.Contains(app.OutputFormats(name), f)
		})
		set := strings.Join(formats, "`, `")
		if accepting[set] == nil {
			sets = append(sets, set)
		}
		accepting[set] = append(accepting[set], name)
	}
	rows := []string{"| Formats | Commands |", "|---|---|"}
	for _, set := range sets {
		rows = append(rows, "| `"+set+"` | `"+strings.Join(accepting[set], "`, `")+"` |")
	}
	r.block(rows...)
}
