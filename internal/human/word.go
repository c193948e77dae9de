package human

import "strings"

// synonyms are other names for keywords. They apply only where the keyword is a choice.
var synonyms = map[string]string{
	"hourly": "hour", "daily": "day", "weekly": "week", "monthly": "month", "yearly": "year", "reboot": "boot",
	"ndjson": "jsonl", "utc": "iso", "rfc3339": "iso", "iso8601": "iso", "epoch": "unix",
}

// MatchWord returns the one of words that text names, ignoring case, surrounding space and the difference between - and _.
// If there is none, it returns text and false.
func MatchWord(text string, words ...string) (word string, ok bool) {
	folded := fold(text)
	for _, word := range words {
		if fold(word) == folded {
			return word, true
		}
	}
	if synonym, ok := synonyms[folded]; ok {
		if word, ok := MatchWord(synonym, words...); ok {
			return word, true
		}
	}
	return text, false
}

func fold(text string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimSpace(text)), "_", "-")
}

// SplitList splits text at commas and trims each item. It keeps empty items, which often come from an unset variable.
func SplitList(text string) []string {
	items := strings.Split(text, ",")
	for i, item := range items {
		items[i] = strings.TrimSpace(item)
	}
	return items
}

// MatchWords applies MatchWord to each item that SplitList finds.
func MatchWords(text string, words ...string) []string {
	items := SplitList(text)
	for i, item := range items {
		items[i], _ = MatchWord(item, words...)
	}
	return items
}
