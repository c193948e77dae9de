package repo_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

const programWithUnusedMethod = `package main

import (
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/outbox"
	"github.com/idembolt/idem/table"
)

type canary struct{ N int }

func (canary) String() string { return "used" }
func (canary) NeverCalled()   {}

func main() {
	fmt.Println(canary{}, idem.Open, idem.OpenShared, idem.Do[canary], idem.DoTx[canary])
	fmt.Println(batch.Run[canary, canary, []canary], idemhttp.New, outbox.NewRelay, table.New[canary])
}
`

// One call of reflect's Method, or of MethodByName without a constant, makes the linker keep every
// exported method of a program. That adds a quarter to a small one.
func TestLinkerDropsUnusedMethods(t *testing.T) {
	enterRoot(t)
	needs.Programs(t, "go")
	t.Parallel()
	dir := t.TempDir()
	source, binary := filepath.Join(dir, "main.go"), filepath.Join(dir, "main.exe")
	require.NoError(t, os.WriteFile(source, []byte(programWithUnusedMethod), 0o600))
	out, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, source).CombinedOutput()
	require.NoError(t, err, string(out))
	linked, err := os.ReadFile(binary)
	require.NoError(t, err)
	require.True(t, bytes.Contains(linked, []byte("canary).String")), "the binary names no methods")
	require.False(t, bytes.Contains(linked, []byte("canary).NeverCalled")),
		"an unused method is linked: find ReflectMethod in the output of -ldflags=-dumpdep")
}
