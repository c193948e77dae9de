package human

import (
	"strings"
	"unicode"
)

// This file removes the parts of URLs that can hold secrets from the text of an error.

// Gap stands for omitted text.
const Gap = "…"

const spaces = " \t\r\n"

// MaskURLs keeps the scheme, host and port of every URL in text, and replaces the other parts with
// gaps, as in https://…@host/…. It also masks the query of a relative URL, which follows a question
// mark in a word with a slash. A gap that is already in the text may stand for any part of a URL.
//
// MaskURLs takes linear time, and masking its result changes nothing.
func MaskURLs(text string) string {
	var (
		out strings.Builder
		w   word
	)
	for text != "" {
		c, rest := text[0], text[1:]
		before := out.String()
		out.WriteByte(c)
		private := 0 // bytes at the start of rest
		switch {
		case c == '"':
			w = word{quoted: true, escapes: trailingBackslashes(before)}
		case strings.IndexByte(spaces, c) >= 0:
			w = word{}
		case c == '/':
			w.hasSlash = true
			if strings.HasSuffix(before, ":/") || strings.HasSuffix(before, `:\/\`) { // JSON may escape slashes
				rest, private = w.writeHost(&out, rest)
			}
		case strings.HasPrefix(text, Gap):
			w.hasGap = true
		case c == '?' && w.hasSlash, (c == '?' || c == '&') && w.hasGap:
			private = w.remainder(rest)
		}
		if private > 0 {
			out.WriteString(Gap)
		}
		text = rest[private:]
	}
	return out.String()
}

// word describes the text since the last space or quotation mark.
type word struct {
	quoted           bool
	escapes          int // backslashes before the opening quotation mark: the text may be quoted again
	hasSlash, hasGap bool
}

// writeHost writes the public beginning of text, which follows "://". It returns the rest of the
// text, and how many bytes at its start are private.
func (w word) writeHost(out *strings.Builder, text string) (rest string, private int) {
	authority := upTo(text, spaces+`"/?#`)
	rest = text[len(authority):]
	// What looks like a host may be a user and a password, if the text was cut or the password has
	// an unescaped character.
	_, port, _ := strings.Cut(authority[strings.LastIndexAny(authority, "@]")+1:], ":")
	if rest == "" && strings.HasSuffix(authority, Gap) || strings.ContainsFunc(port, unicode.IsLetter) {
		return text, w.remainder(text)
	}
	if at := strings.LastIndexByte(authority, '@'); at > 0 {
		out.WriteString(Gap)
		authority = authority[at:]
	}
	out.WriteString(authority)
	if rest == "" || strings.IndexByte("/?#", rest[0]) < 0 {
		return rest, 0
	}
	out.WriteByte(rest[0])
	return rest[1:], w.remainder(rest[1:])
}

// remainder measures the rest of a URL. Between quotes, as net/http prints it, a URL may contain
// spaces.
func (w word) remainder(text string) int {
	if !w.quoted {
		return len(strings.TrimRight(upTo(text, spaces), `"')]>,.:;`))
	}
	for i := range len(text) {
		switch text[i] {
		case '\n':
			return i
		case '"':
			// Each level of quoting doubles the backslashes, and adds one before a quotation mark.
			if escapes := trailingBackslashes(text[:i]) % (2*w.escapes + 2); escapes <= w.escapes {
				return i - escapes
			}
		}
	}
	return len(text)
}

func trailingBackslashes(text string) int { return len(text) - len(strings.TrimRight(text, `\`)) }

func upTo(text, ends string) string {
	if i := strings.IndexAny(text, ends); i >= 0 {
		return text[:i]
	}
	return text
}
