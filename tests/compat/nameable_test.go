package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnnameableTypesAreFound(t *testing.T) {
	tree := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(tree, "internal/hidden"), 0o700))
	for name, text := range map[string]string{
		"go.mod":                    "module github.com/idembolt/idem\ngo 1.25\n",
		"internal/hidden/hidden.go": "package hidden\ntype Secret int\ntype Named struct{}\n",
		"idem.go": `package idem
import "github.com/idembolt/idem/internal/hidden"
type Named = hidden.Named
type List[T any] []T
type Record struct{ Field map[string][]*hidden.Secret; private hidden.Secret }
func (*Record) Method(func(hidden.Secret)) {}
var Internal hidden.Secret
var Other door
type door struct{}
func (door) Open() hidden.Secret { return 0 }
func Generic() List[hidden.Secret] { return nil }
`,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(tree, name), []byte(text), 0o600))
	}
	found, err := loadAPI(tree)
	require.NoError(t, err)
	problems := found.unnameable()
	require.Len(t, problems, 5)
	for i, place := range []string{"idem.Generic", "idem.Named", "idem.Record.Field", "idem.Record.Method", "idem.door.Open"} {
		require.Contains(t, problems[i], place+" exposes")
	}
}
