package render

import "github.com/idembolt/idem/internal/human"

// ShellQuote makes text one word of a shell's command line that is safe to show and safe to run.
func ShellQuote(s string) string { return human.ShellQuote(s) }
