//go:build record

package upgrade_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/idembolt/idem/internal/testkit/stored"
)

func TestRecordImported(t *testing.T) {
	stored.Create(t, release.db)
	list := bytes.NewBufferString("key,body\n")
	for row := range importedKeys {
		fmt.Fprintf(list, "%s,%d\n", importedKey(row).ID, row)
	}
	cmd := release.command("import", "-", "--scope", importedScope, "--format", "csv", "--column", "body=body",
		"--retention", importedRetention.String())
	cmd.Stdin = list
	succeed(t, cmd)
}
