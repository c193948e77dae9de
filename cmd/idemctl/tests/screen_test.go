package tests

import (
	"fmt"
	"regexp"

	"github.com/rogpeppe/go-internal/testscript"
)

// varying matches timestamps, fingerprints, sparklines, which move on the hour, and the sizes of a file, which depend on its pages.
var varying = regexp.MustCompile(`[\d-]{10}T[\d:]{8}Z|v1:[0-9a-f]{16}|[▁-█]{24}  peak \d+|[\d.]+ [KM]iB (on disk|in use \([\d.]+%\))`)

// screen prints both streams of the last command, with # for what varies between runs.
func screen(ts *testscript.TestScript, _ bool, _ []string) {
	text := ts.ReadFile("stdout") + ts.ReadFile("stderr")
	_, err := fmt.Fprint(ts.Stdout(), varying.ReplaceAllString(text, "#"))
	ts.Check(err)
}
