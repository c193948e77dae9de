package cli

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestJSONPageNamesEveryField looks in docs/json.md for the fields that the commands declare, and for those of the
// library's types that they print.
func TestJSONPageNamesEveryField(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(docs, "json.md"))
	require.NoError(t, err)
	tag := regexp.MustCompile(`json:"(\w+)`)
	check := func(source, text string) {
		for _, field := range tag.FindAllStringSubmatch(text, -1) {
			assert.True(t, strings.Contains(string(page), "`"+field[1]+"`"), "docs/json.md lacks the field %s of %s", field[1], source)
		}
	}
	for _, pkg := range []string{"change", "cli", "inspect", "job/each", "job/run", "patterns", "records", "repair", "report", "transfer", "transfer/exporter"} {
		files, err := filepath.Glob(filepath.Join("..", pkg, "*.go"))
		require.NoError(t, err)
		require.NotEmpty(t, files, pkg)
		for _, file := range files {
			source, err := os.ReadFile(file)
			require.NoError(t, err)
			if !strings.HasSuffix(file, "_test.go") {
				check(file, string(source))
			}
		}
	}
	for _, printed := range []reflect.Type{
		reflect.TypeFor[idem.BoltInfo](), reflect.TypeFor[idem.CheckReport](), reflect.TypeFor[idem.Compacted](),
		reflect.TypeFor[admin.Record](), reflect.TypeFor[admin.Event](), reflect.TypeFor[admin.Interrupted](),
		reflect.TypeFor[admin.OutboxStats](), reflect.TypeFor[admin.OutboxEvent](),
	} {
		for _, field := range reflect.VisibleFields(printed) {
			check(printed.String(), string(field.Tag))
		}
	}
}
