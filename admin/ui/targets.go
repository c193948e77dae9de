package ui

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/inspect/shown"
)

var errTargets = &problem{status: http.StatusBadRequest, title: "Invalid request", text: "The list of records is not readable. Select them again."}

// encodeTargets returns records with their versions as one field of a form. The browser carries a preview to its
// confirmation, so that the server keeps no state and any replica can apply it.
func encodeTargets(targets ...resolve.Target) string {
	var lines []byte
	for _, t := range targets {
		lines = fmt.Appendf(lines, "%d %s\n", t.Version, t.Key.String())
	}
	return base64.RawURLEncoding.EncodeToString(lines)
}

// pick is the value of a record's checkbox.
func pick(f *shown.Found) string {
	return encodeTargets(resolve.Target{Key: f.Key, Version: f.Version})
}

func decodeTargets(fields []string) (targets []resolve.Target, _ error) {
	for _, field := range fields {
		lines, err := base64.RawURLEncoding.DecodeString(field)
		if err != nil {
			return nil, errTargets
		}
		for line := range strings.Lines(string(lines)) {
			number, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
			version, versionErr := strconv.ParseUint(number, 10, 64)
			key, keyErr := idem.ParseKey(name)
			if versionErr != nil || keyErr != nil {
				return nil, errTargets
			}
			targets = append(targets, resolve.Target{Key: key, Version: version})
		}
	}
	return targets, nil
}
