package needs

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
)

// Process reports whether a top-level test has a dedicated process, in which nothing else writes a
// file, not even the log that go test keeps for its cache. Otherwise it runs the test in such a
// process, and the caller must return.
func Process(t *testing.T) bool {
	t.Helper()
	const variable = "IDEM_DEDICATED_TEST"
	if os.Getenv(variable) == t.Name() {
		return true
	}
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=4m", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), variable+"="+t.Name())
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	if bytes.Contains(out, []byte("--- SKIP")) {
		t.Skipf("%s", out)
	}
	return false
}
