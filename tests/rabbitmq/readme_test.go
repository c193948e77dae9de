package rabbitmq

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadmePrintsTheRecipe(t *testing.T) {
	source, err := os.ReadFile("recipe_test.go")
	require.NoError(t, err)
	_, recipe, found := strings.Cut(string(source), "\n)\n\n") // the end of the imports
	require.True(t, found)
	readme, err := os.ReadFile("../../idemwatermill/README.md")
	require.NoError(t, err)
	require.Contains(t, string(readme), "```go\n"+recipe+"```\n")
}
