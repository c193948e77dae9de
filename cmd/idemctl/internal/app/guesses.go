package app

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// MeantCommand returns the subcommand that has word as a synonym, or nil.
func MeantCommand(parent *cobra.Command, word string) *cobra.Command {
	for _, sub := range parent.Commands() {
		if slices.Contains(sub.SuggestFor, word) {
			return sub
		}
	}
	return nil
}

// meantCall returns the call of cmd that does what its synonym does in other tools.
func meantCall(cmd *cobra.Command, synonym string) string {
	switch synonym {
	case "logs":
		return cmd.CommandPath() + " --run-output KEY"
	case "merge":
		return cmd.CommandPath() + `; see "Merge two stores" in docs/backup.md`
	case "mark-done":
		return cmd.CommandPath() + " --mark-done, or idemctl each --mark-done for the items of a batch"
	}
	return cmd.CommandPath()
}

// meantFlag returns what cmd offers in place of a flag that people know from other tools, or "".
func meantFlag(cmd *cobra.Command, guess string) string {
	command := strings.TrimPrefix(cmd.CommandPath(), "idemctl ")
	has := func(name string) bool { return cmd.Flags().Lookup(name) != nil }
	prints := func(format render.Format) bool { return slices.Contains(OutputFormats(command), format) }
	switch {
	case guess == "ttl" && has("retention"):
		return "--retention DURATION"
	case guess == "status" && has("state"):
		return "--state STATE"
	case guess == "before" && has("older-than"):
		return "--older-than DURATION, which also takes a date"
	case guess == "expired" && command == "ls":
		return "--state expired"
	case guess == "failed" && command == "ls":
		return "--state failed,retryable"
	case guess == "dry-run" && command == "run":
		return "idemctl get SCOPE/ID, which shows what the next call does"
	case guess == "format" && command == "export":
		return "idemctl ls -o csv for a table; an export is always JSON Lines"
	case guess == "json" && prints(render.FormatJSON):
		return "-o json"
	case guess == "json" && prints(render.FormatJSONL):
		return "-o jsonl"
	}
	return ""
}

// InvalidKeyHint is the hint for an argument that is not a key, but may be half of one. hasPrefixFlag reports whether the command
// can select a whole scope itself.
func (a *App) InvalidKeyHint(text string, hasPrefixFlag bool) string {
	first, id, hasSlash := strings.Cut(text, "/")
	hasScope := hasSlash && idem.Key{Scope: first, ID: "id"}.Validate() == nil
	onlyScope := hasScope && id == ""
	onlyID := !hasSlash && idem.Key{Scope: "scope", ID: first}.Validate() == nil
	switch {
	case onlyScope && hasPrefixFlag:
		return FlagHint("--prefix", text) + " to select every key of that scope"
	case onlyScope:
		return a.Hint("ls " + FlagHint("--prefix", text))
	case onlyID && !isConnectionString(text): // a hint must not repeat a password
		return a.Hint("ls " + FlagHint("--id", text))
	case hasScope:
		return a.Hint("ls --id TEXT") + ", which finds a key by the text that its id was derived from"
	}
	return "idemctl help keys"
}
