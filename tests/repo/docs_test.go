package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// around is what the functions in docs/coming-from take as given.
const around = `package main

import (
	"context"
	"net/http"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

type Order struct{ ID string }
type Receipt struct{}

func chargeOrder(context.Context, Order) (_ Receipt, err error)          { return }
func charge(context.Context, string, Order) (_ Receipt, err error)       { return }
func accountOf(*http.Request) string                                     { return "" }
func main()                                                              {}

var _ = idemhttp.New
var _ idem.Key
`

// TestComingFromCompiles builds the code of the pages for those who know something else.
func TestComingFromCompiles(t *testing.T) {
	enterRoot(t)
	needs.Markdown(t)
	needs.Page(t)
	needs.Programs(t, "go")
	t.Parallel()
	pages, err := filepath.Glob("docs/coming-from/*.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	for _, page := range pages {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		_, blocks, found := strings.Cut(string(text), "```go\n")
		if !found {
			require.Regexp(t, `\]\((setnx|powertools)\.md\)`, string(text), "%s neither has code nor links to any", page)
			continue
		}
		program := around
		for _, block := range strings.Split(blocks, "```go\n") {
			code, _, _ := strings.Cut(block, "```")
			program += "\n" + code
		}
		source := filepath.Join(t.TempDir(), "main.go")
		require.NoError(t, os.WriteFile(source, []byte(program), 0o600))
		out, err := exec.Command("go", "vet", source).CombinedOutput()
		require.NoError(t, err, "%s: %s", page, out)
	}
}
