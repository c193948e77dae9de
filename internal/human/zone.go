package human

import (
	"strings"
	"time"
)

// ZoneName corrects the case of a time zone's name: "utc", "europe/berlin". Names are part of keys, so one that loads is never
// changed. Nor is one that it cannot correct.
func ZoneName(name string) string {
	upper, title := strings.ToUpper(name), []byte(strings.ToLower(name))
	for i, c := range title {
		if 'a' <= c && c <= 'z' && (i == 0 || strings.IndexByte("/_-", title[i-1]) >= 0) {
			title[i] -= 'a' - 'A'
		}
	}
	for _, candidate := range []string{name, strings.Replace(upper, "ETC/", "Etc/", 1), strings.Replace(string(title), "Us/", "US/", 1)} {
		if _, err := time.LoadLocation(candidate); err == nil {
			return candidate
		}
	}
	return name
}
