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
	root      *cobra.Command
	filters   []manpage.Flag                  // described by their topic
	describer map[manpage.Flag]*cobra.Command // describes a flag, which other commands only name
}

// commandsPage returns the text of docs/cli.md.
func commandsPage() string {
	r := &reference{root: newRootCommand(&app.App{}), describer: map[manpage.Flag]*cobra.Command{}}
	export, _, _ := r.root.Find([]string{"export"}) // it has every filter
	r.filters = slices.DeleteFunc(manpage.Flags(export.LocalFlags()), func(f manpage.Flag) bool { return !strings.HasPrefix(f.Meaning, "only ") })
	run, _, _ := r.root.Find([]string{"run"})
	for _, flag := range manpage.Flags(run.LocalFlags()) { // although each comes first
		r.describer[flag] = run
	}

	r.block("# Commands")
	r.block("This is the help of `idemctl`, which `idemctl help` and the man pages also show. See also [JSON output](json.md)\n" +
		"and [Exit codes](exit-codes.md).")
	var listed []*cobra.Command
	var index []string
	for _, group := range append(r.root.Groups(), &cobra.Group{Title: "Other:"}) {
		var links []string
		for _, cmd := range r.root.Commands() {
			if cmd.GroupID == group.ID && cmd.Runnable() && !cmd.Hidden {
				listed, links = append(listed, cmd), append(links, commandLink(cmd))
			}
		}
		index = append(index, "- "+group.Title+" "+strings.Join(links, ", "))
	}
	topics := slices.DeleteFunc(newTopicCommands(), func(topic *cobra.Command) bool { return topic.Name() == "exit-codes" })
	var links []string
	for _, topic := range topics {
		links = append(links, fmt.Sprintf("[`%s`](#%s)", topic.Name(), anchor(heading(topic))))
	}
	r.block(append(index, "- Help topics: "+strings.Join(links, ", "))...)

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

func commandLink(cmd *cobra.Command) string {
	path := cmd.CommandPath()
	return fmt.Sprintf("[`%s`](#%s)", strings.TrimPrefix(path, "idemctl "), anchor(path))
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
	if strings.TrimSpace(cmd.Example) != cmd.CommandPath() { // else it repeats the heading
		r.block(fenced("sh", cmd.Example))
	}
	r.flags(cmd)
}

// flags describes a command's flags, and links to those that another section describes.
func (r *reference) flags(cmd *cobra.Command) {
	var own []manpage.Flag
	var others []*cobra.Command
	names := map[*cobra.Command][]string{}
	takesFilters := !slices.ContainsFunc(r.filters, func(filter manpage.Flag) bool {
		return cmd.LocalFlags().Lookup(longName(filter)) == nil
	})
	for _, flag := range manpage.Flags(cmd.LocalFlags()) {
		switch other := r.describer[flag]; {
		case takesFilters && slices.Contains(r.filters, flag):
		case other == nil || other == cmd:
			own, r.describer[flag] = append(own, flag), cmd
		default:
			if names[other] == nil {
				others = append(others, other)
			}
			names[other] = append(names[other], "`--"+longName(flag)+"`")
		}
	}
	r.flagTable(own)
	var sentences []string
	for _, other := range others {
		sentences = append(sentences, "As in "+commandLink(other)+": "+strings.Join(names[other], ", ")+".")
	}
	if takesFilters {
		sentences = append(sentences, "The [filters](#filters) apply.")
	}
	if len(sentences) > 0 {
		r.block(sentences...)
	}
}

// longName returns the name of a flag without its dashes.
func longName(flag manpage.Flag) string {
	_, rest, _ := strings.Cut(flag.Syntax, "--")
	return strings.Fields(rest)[0]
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
