package opening_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestInvalidOptionCreatesNoFile(t *testing.T) {
	t.Parallel()
	opens := map[string]func(string, ...idem.Option) (*idem.Guard, error){"Open": idem.Open, "OpenShared": idem.OpenShared}
	options := map[string]idem.Option{
		"WithSecret":  idem.WithSecret(make([]byte, 16)),
		"WithJanitor": idem.WithJanitor(idem.JanitorConfig{Batch: -1}),
		"WithBolt":    idem.WithBolt(idem.BoltConfig{MaxRecords: -1}),
		"WithWait":    idem.WithWait(-1),
	}
	for way, open := range opens {
		for name, option := range options {
			t.Run(way+"/"+name, func(t *testing.T) {
				dir := t.TempDir()
				_, err := open(filepath.Join(dir, "idem.db"), option)
				require.Error(t, err)
				left, err := os.ReadDir(dir)
				require.NoError(t, err)
				require.Empty(t, left)
			})
		}
	}
}
