// Package manpage writes the help of a command as a page for man.
package manpage

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Section is a part of a page beside those that every command has.
type Section struct{ Title, Text string }

// Name is the name of a command's page: idemctl-token-issue for idemctl token issue.
func Name(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// Page returns the page of a command in section 1, with more sections before the last. It has no date: the same commands
// make the same page.
func Page(cmd *cobra.Command, more ...Section) []byte {
	p := &page{}
	p.printf(".TH %s 1 \"\" \"\" \"%s manual\"\n", strings.ToUpper(escape(Name(cmd))), cmd.Root().Name())
	p.printf(".nh\n.ad l\n") // a flag that is hyphenated cannot be copied
	p.section("NAME")
	p.printf("%s \\- %s\n", escape(Name(cmd)), escape(lowerFirst(cmd.Short)))
	p.section("SYNOPSIS")
	use, flags := cmd.UseLine(), cmd.LocalFlags()
	if !cmd.HasParent() {
		use, flags = cmd.Name()+" COMMAND [flags]", cmd.LocalNonPersistentFlags()
	}
	p.printf(".B %s\n", escape(use))
	p.section("DESCRIPTION")
	p.text(cmd.Long)
	p.commands(cmd)
	p.flags("OPTIONS", flags)
	p.flags("COMMON OPTIONS", cmd.Root().PersistentFlags())
	if cmd.Example != "" {
		p.section("EXAMPLES")
		p.asItIs(cmd.Example)
	}
	for _, s := range more {
		p.section(s.Title)
		p.text(s.Text)
	}
	p.seeAlso(cmd)
	return p.Bytes()
}

// page is troff with the macros of man.
type page struct{ bytes.Buffer }

func (p *page) printf(format string, args ...any) { fmt.Fprintf(p, format, args...) }

func (p *page) section(title string) { p.printf(".SH %s\n", title) }

// Preformatted reports whether help text has columns or indented lines, which must not be rewrapped.
func Preformatted(text string) bool { return regexp.MustCompile(`(?m)^ |\S {2,}\S`).MatchString(text) }

// text writes paragraphs. A preformatted one stays as it is.
func (p *page) text(text string) {
	for _, paragraph := range strings.Split(strings.Trim(text, "\n"), "\n\n") {
		if Preformatted(paragraph) {
			p.asItIs(paragraph)
			continue
		}
		p.printf(".PP\n%s\n", escape(paragraph))
	}
}

func (p *page) asItIs(text string) { p.printf(".PP\n.nf\n%s\n.fi\n", escape(strings.Trim(text, "\n"))) }

func (p *page) commands(cmd *cobra.Command) {
	if !cmd.HasAvailableSubCommands() {
		return
	}
	p.section("COMMANDS")
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			p.printf(".TP\n.B %s\n%s\n", escape(sub.Name()), escape(sub.Short))
		}
	}
}

// Flag is a flag as the help shows it.
type Flag struct {
	Syntax  string // the names and the value: -j, --jobs N
	Meaning string // including the default
}

// Flags returns the flags that the help shows, in its order.
func Flags(set *pflag.FlagSet) []Flag {
	HideSwitchValues(set)
	var flags []Flag
	for _, line := range regexp.MustCompile(`(?m)^ +(-.*?) {2,}(.*)$`).FindAllStringSubmatch(set.FlagUsages(), -1) {
		flags = append(flags, Flag{line[1], line[2]})
	}
	return flags
}

// HideSwitchValues makes the set's usage show --yes instead of --yes[=true|false]. It does not
// change how the flags are parsed.
func HideSwitchValues(set *pflag.FlagSet) {
	set.VisitAll(func(flag *pflag.Flag) {
		if flag.Value.Type() == "bool" {
			flag.Value = struct{ pflag.Value }{flag.Value} // lacks the optional method IsBoolFlag
		}
	})
}

func (p *page) flags(title string, flags *pflag.FlagSet) {
	lines := Flags(flags)
	if len(lines) == 0 {
		return
	}
	p.section(title)
	for _, line := range lines {
		p.printf(".TP\n.B %s\n%s\n", escape(line.Syntax), escape(line.Meaning))
	}
}

func (p *page) seeAlso(cmd *cobra.Command) {
	var others []string
	if cmd.HasParent() {
		others = append(others, Name(cmd.Parent()))
	}
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() && sub.GroupID+sub.Parent().GroupID != "" {
			others = append(others, Name(sub))
		}
	}
	p.section("SEE ALSO")
	for i, other := range others {
		end := ","
		if i == len(others)-1 {
			end = ""
		}
		p.printf(".BR %s (1)%s\n", escape(other), end)
	}
}

// escape keeps what troff would act on, or print as a typographic relative that no shell knows.
func escape(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`).Replace(text)
	return regexp.MustCompile(`(?m)^\.`).ReplaceAllString(text, `\&$0`)
}

func lowerFirst(text string) string { return strings.ToLower(text[:1]) + text[1:] }
