// Package placeholder puts items into a command, with the notation of GNU parallel. It distinguishes placeholders from code
// that resembles them, and rejects a command that would not receive its item.
package placeholder

import (
	"os"
	"strconv"
	"strings"
)

// Template is a list of arguments with placeholders.
type Template []word

type word []piece

// piece is a placeholder, or the text between two.
type piece struct {
	kind     kind
	text     string // as written
	index    int    // of oneValue
	modifier string
}

type kind int

const (
	literal   kind = iota
	allValues      // {}
	oneValue       // {1} or {name}
	jobNumber      // {#}
	jobSlot        // {%}
)

// Expand returns the arguments of an item. Its values are one per list, or one per column of the Parser. If there are several
// lists, {} expands to several arguments, like "$@". Slot 0 leaves {#} and {%} as they are.
func (t Template) Expand(values []string, number int64, slot int) []string {
	args := make([]string, 0, len(t))
	for _, w := range t {
		arg := ""
		for _, p := range w {
			switch {
			case p.kind == allValues:
				for i, value := range values {
					if i > 0 {
						args, arg = append(args, arg), ""
					}
					arg += Modify(value, p.modifier)
				}
			case p.kind == oneValue:
				arg += Modify(values[p.index], p.modifier)
			case p.kind == jobNumber && slot > 0:
				arg += strconv.FormatInt(number, 10)
			case p.kind == jobSlot && slot > 0:
				arg += strconv.Itoa(slot)
			default:
				arg += p.text
			}
		}
		args = append(args, arg)
	}
	return args
}

// Meaning returns a text that two templates share if they expand to the same arguments, however their placeholders are spelled.
// lists is that of the Parser. Stores keep a digest of the text, so its format must not change.
func (t Template) Meaning(lists int) string {
	var b strings.Builder
	for _, w := range t {
		for _, p := range w {
			switch {
			case p.kind == literal:
				b.WriteString(strings.ReplaceAll(p.text, "\x00", "\x00\x00"))
			case p.kind == allValues, p.kind == oneValue && lists == 1:
				b.WriteString("\x00{" + p.modifier + "}")
			case p.kind == oneValue && lists > 1:
				b.WriteString("\x00{" + strconv.Itoa(p.index+1) + p.modifier + "}")
			default:
				b.WriteString("\x00" + p.text)
			}
		}
		b.WriteString("\x00;")
	}
	return b.String()
}

// Fixed reports whether argument i is the same for all items.
func (t Template) Fixed(i int) bool {
	for _, p := range t[i] {
		if p.kind != literal {
			return false
		}
	}
	return true
}

// CutModifier splits the text between braces, such as "file/.", into a name and a modifier, which may be empty.
func CutModifier(text string) (name, modifier string) {
	for _, modifier := range [...]string{"/.", "//", "/", "."} {
		if name, found := strings.CutSuffix(text, modifier); found {
			return name, modifier
		}
	}
	return text, ""
}

// Modify returns the part of a path that a modifier selects. Unlike package filepath, it does not clean the path.
func Modify(path, modifier string) string {
	switch modifier {
	case ".":
		if dot := strings.LastIndexByte(path, '.'); dot > strings.LastIndexFunc(path, isSeparator) {
			return path[:dot]
		}
	case "/":
		return path[strings.LastIndexFunc(path, isSeparator)+1:]
	case "/.":
		return Modify(Modify(path, "/"), ".")
	case "//":
		last := strings.LastIndexFunc(strings.TrimRightFunc(path, isSeparator), isSeparator)
		if dir := strings.TrimRightFunc(path[:last+1], isSeparator); dir != "" {
			return dir
		}
		if strings.IndexFunc(path, isSeparator) == 0 {
			return path[:1]
		}
		return "."
	}
	return path
}

func isSeparator(r rune) bool { return r == '/' || r == os.PathSeparator }
