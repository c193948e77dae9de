package protocol

import (
	"net/http"
	"strings"
)

// EquivalentHeader returns the other name under which a webhook sender's SDK reads a header, or "" if there is none.
func EquivalentHeader(name string) string {
	name = http.CanonicalHeaderKey(name)
	switch first, rest, _ := strings.Cut(name, "-"); {
	case first == "Shopify" && rest != "":
		return "X-" + name
	case first == "X" && strings.HasPrefix(rest, "Shopify-"):
		return rest
	case rest != "Id" && rest != "Timestamp" && rest != "Signature":
	case first == "Svix":
		return "Webhook-" + rest
	case first == "Webhook":
		return "Svix-" + rest
	}
	return ""
}

// SentAs returns name, or its equivalent if h has only that.
func SentAs(h http.Header, name string) string {
	if len(h.Values(name)) == 0 {
		if other := EquivalentHeader(name); other != "" && len(h[other]) > 0 {
			return other
		}
	}
	return name
}
