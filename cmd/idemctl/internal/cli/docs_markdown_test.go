package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/manpage"
)

// literal matches what help text means literally. The first group is the preceding blank or parenthesis.
var literal = regexp.MustCompile(`(^|[\s(])(` + strings.Join([]string{
	`"[^"\n]*[^"\w\s][^"\n]*"`, // quoted punctuation
	`'[^']+'`,
	`\[METHOD \]\S+PATH`,
	`bash -e -o pipefail -c`,
	`(?:sh|su|flock|cmd|find|xargs) [-/](?:c|0|print0)\b(?: '[^']+' sh)?`,
	`idemctl\s(?:` + commandNames() + `)\b`,
	`--?[a-z][a-z-]*\s(?:jsonl?|wide|name|csv|expired|retryable|rerun|replay|fail|boot|0|\w+\.(?:command|chunk))\b`, // a flag and its keyword
	`--?[a-zA-Z0-9][\w=-]*|--`,
	`\w+://[\w/.]*[\w/]`,
	`[^\s(]*[<>*_\[\]{}\\$~&#@=` + "`" + `](?:\S*[^\s.,;:)])?`, // a word with characters that Markdown interprets
	`docs/[\w-]+(?:\.md)?`,
}, "|") + `)`)

// commandNames returns the commands as alternatives of a regular expression.
func commandNames() string {
	var names []string
	for _, f := range families() {
		names = append(names, f.names...)
	}
	return strings.Join(names, "|")
}

// inline converts plain text to Markdown: literals become code, and pages of the manual become links.
func inline(text string) string {
	text = literal.ReplaceAllStringFunc(text, func(match string) string {
		parts := literal.FindStringSubmatch(match)
		before, word := parts[1], parts[2]
		if page, isPage := strings.CutPrefix(word, "docs/"); isPage {
			return before + "[" + word + "](" + page + ")"
		}
		if word[0] == '"' {
			word = strings.Trim(word, `"`)
		}
		return before + "`" + strings.ReplaceAll(word, "\n", " ") + "`"
	})
	return strings.ReplaceAll(text, "` `", " ")
}

func cell(text string) string { return strings.ReplaceAll(inline(text), "|", `\|`) }

func anchor(title string) string { return strings.ReplaceAll(strings.ToLower(title), " ", "-") }

// fenced returns a block of code, without the indentation of the help.
func fenced(language, text string) string {
	if strings.HasPrefix(text, "  ") {
		text = strings.ReplaceAll(text[2:], "\n  ", "\n")
	}
	return "```" + language + "\n" + text + "\n```"
}

// helpToMarkdown converts a description. Consecutive preformatted lines become a block of code.
func helpToMarkdown(help string) string {
	var blocks []string
	for paragraph := range strings.SplitSeq(strings.Trim(help, "\n"), "\n\n") {
		for lines := strings.Split(paragraph, "\n"); len(lines) > 0; {
			code := manpage.Preformatted(lines[0])
			n := slices.IndexFunc(lines, func(line string) bool { return manpage.Preformatted(line) != code })
			if n < 0 {
				n = len(lines)
			}
			if text := strings.Join(lines[:n], "\n"); code {
				blocks = append(blocks, fenced("text", text))
			} else {
				blocks = append(blocks, inline(text))
			}
			lines = lines[n:]
		}
	}
	return strings.Join(blocks, "\n\n")
}

func TestHelpToMarkdown(t *testing.T) {
	t.Parallel()
	for help, want := range map[string]string{
		"Use --state expired, or --yes.":      "Use `--state expired`, or `--yes`.",
		"the file's <name>-wal; a final *, x": "the file's `<name>-wal`; a final `*`, x",
		"in $TMPDIR (default $TZ)":            "in `$TMPDIR` (default `$TZ`)",
		`such as 'POST /a/{id}' or "-".`:      "such as `'POST /a/{id}'` or `-`.",
		"See docs/http.md.":                   "See [docs/http.md](http.md).",
		"Before:\n  a  <b>\n    c\nAfter.":    "Before:\n\n```text\na  <b>\n  c\n```\n\nAfter.",
	} {
		require.Equal(t, want, helpToMarkdown(help))
	}
	require.Equal(t, `a \| b`, cell("a | b"))
}
