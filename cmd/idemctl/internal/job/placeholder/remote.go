package placeholder

import (
	"cmp"
	"strings"
)

// firstWord matches the first word of a shell's command line.
var firstWord = pattern(`(?s)^(?:'[^']*'|"(?:[^"\\]|\\.)*"|\\.|[^\s'"\\;&|<>()])*`)

// checkRemoteScript rejects the script of a shell behind ssh, unless it is quoted a second time.
// ssh joins its arguments with spaces, and the login shell on the host parses that line.
func (p *Parser) checkRemoteScript(args []string) error {
	at := shellScript(args)
	if !p.remote || at < 0 {
		return nil
	}
	word := firstWord().FindString(strings.Join(args[at:], " "))
	if len(word) >= len(args[at]) && !parameter().MatchString(expanded(word)) {
		return nil
	}
	return mistake(p.advisedScript(p.anyValue()),
		"ssh joins its arguments for another shell, so the script %q would not arrive whole: "+
			"pass the remote command as one argument, with the placeholder in it", args[at])
}

// anyValue returns a placeholder for a hint.
func (p *Parser) anyValue() string {
	if p.Lists == 0 {
		return "{name}"
	}
	return p.typedItem()
}

// advisedScript is the hint for a script that gets a placeholder, which is given as a user types it.
func (p *Parser) advisedScript(typed string) string {
	if !p.remote {
		return p.advisedShell() + afterScript + typed
	}
	command := "'COMMAND " + cmp.Or(p.Only, typed) + "'"
	if p.advisedShell() != "sh -c" {
		command = `"` + p.shell + " " + command + `"`
	}
	return "ssh HOST " + command
}

// checkRemotePlaceholder replaces an error about where a script gets its item, if the command is
// run by ssh.
func (p *Parser) checkRemotePlaceholder() error {
	if !p.remote {
		return nil
	}
	return mistake(p.advisedScript(p.anyValue()),
		"the script behind ssh would not get the item: pass the remote command as one argument, with the placeholder in it")
}
