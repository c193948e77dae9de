package rabbitmq

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestReadmePrintsTheRecipe(t *testing.T) {
	needs.Markdown(t)
	readme, err := os.ReadFile("../../idemwatermill/README.md")
	require.NoError(t, err)
	for _, file := range []string{"recipe_test.go", "handler_config_test.go"} {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		_, recipe, found := strings.Cut(string(source), "\n)\n\n") // the end of the imports
		require.True(t, found)
		require.Contains(t, string(readme), "```go\n"+recipe+"```\n")
	}
}
