// Package spelling parses what users type: keywords, lists, durations, sizes and dates. The commands, the proxy's
// configuration, the admin API and the web UI share it. It rejects a spelling that has two plausible meanings.
package spelling

import "strings"

// synonyms are other names for keywords. They apply only where the keyword is a choice.
var synonyms = map[string]string{
	"hourly": "hour", "daily": "day", "weekly": "week", "monthly": "month", "reboot": "boot",
	"ndjson": "jsonl", "utc": "iso", "rfc3339": "iso", "iso8601": "iso", "epoch": "unix",
}

// Word returns the one of words that text names, ignoring case, surrounding space and the difference between - and _.
// If there is none, it returns text and false.
func Word(text string, words ...string) (word string, ok bool) {
	folded := fold(text)
	for _, word := range words {
		if fold(word) == folded {
			return word, true
		}
	}
	if synonym, ok := synonyms[folded]; ok {
		if word, ok := Word(synonym, words...); ok {
			return word, true
		}
	}
	return text, false
}

func fold(text string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimSpace(text)), "_", "-")
}

// List splits text at commas and trims each item. It keeps empty items, which often come from an unset variable.
func List(text string) []string {
	items := strings.Split(text, ",")
	for i, item := range items {
		items[i] = strings.TrimSpace(item)
	}
	return items
}

// Words applies Word to each item of a List.
func Words(text string, words ...string) []string {
	items := List(text)
	for i, item := range items {
		items[i], _ = Word(item, words...)
	}
	return items
}
