package human

import "strconv"

// Label returns what follows a key in a sentence: nothing, or a space and the record's label in
// parentheses. The label is quoted and its URLs are masked, so it is safe to print and to forward.
func Label(label string) string {
	if label == "" {
		return ""
	}
	return " (" + MaskURLs(strconv.Quote(label)) + ")"
}
