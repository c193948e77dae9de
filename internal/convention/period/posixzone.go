package period

import (
	"os"
	"path/filepath"
	"strings"
	"time"
)

// posixZone returns the zone for a value of TZ that is not a name: a rule such as
// "CET-1CEST,M3.5.0,M10.5.0/3", or the path of a zone file.
func posixZone(tz string) (Zone, bool) {
	if tz == "UTC0" {
		return Zone{Name: "UTC", Location: time.UTC}, true
	}
	// Package time evaluates a rule only as the footer of a zone file (RFC 8536). This one
	// has no transitions and one type, named "?", which applies if the rule is invalid.
	block := "TZif2" + strings.Repeat("\x00", 15+4*4) + "\x00\x00\x00\x01" + "\x00\x00\x00\x02" + "\x00\x00\x00\x00\x00\x00" + "?\x00"
	data := []byte(block + block + "\n" + tz + "\n")
	if info, err := os.Stat(tz); err == nil && filepath.IsAbs(tz) && info.Mode().IsRegular() {
		data, _ = os.ReadFile(tz) // no data is rejected below
	}
	loc, err := time.LoadLocationFromTZData(tz, data)
	if err != nil {
		return Zone{}, false
	}
	abbreviation, _ := time.Now().In(loc).Zone()
	return Zone{Name: "", Location: loc}, !strings.ContainsAny(abbreviation, "?/") // a slash is from a misspelled name such as Etc/GTM+1
}
