package idemhttp

import (
	"net/http"
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGuideListsStoredHeaders(t *testing.T) {
	t.Parallel()
	for _, page := range []string{"../docs/http.md", "../docs/zh/http.md"} {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		paragraph := regexp.MustCompile("(?s)\n`Allow`.*?\n\n").FindString(string(text))
		var listed []string
		for _, name := range regexp.MustCompile(`[\w-]+`).FindAllString(paragraph, -1) {
			listed = append(listed, http.CanonicalHeaderKey(name))
		}
		require.Equal(t, keptHeaders(), listed, page)
	}
}
