package opening_test

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestNoConstructorLosesAnOption(t *testing.T) {
	t.Parallel()
	type options = []idem.Option
	onMemory := func(guard func(idem.Store, ...idem.Option) (*idem.Guard, error)) func(string, ...idem.Option) (*idem.Guard, error) {
		return func(_ string, opts ...idem.Option) (*idem.Guard, error) {
			return guard(idem.NewMemoryStore(idem.MemoryConfig{}), opts...)
		}
	}
	constructors := map[string]func(string, ...idem.Option) (*idem.Guard, error){
		"Open": idem.Open, "OpenShared": idem.OpenShared, "Start": onMemory(idem.Start), "New": onMemory(idem.New),
	}
	all := []string{"Open", "OpenShared", "Start", "New"}
	limit, cache := idem.WithBolt(idem.BoltConfig{MaxRecords: 3}), idem.WithBolt(idem.BoltConfig{CacheBytes: 1 << 20})
	janitor := idem.WithJanitor(idem.JanitorConfig{Interval: time.Hour})
	companion := idem.WithCompanion(func(*idem.Guard) (io.Closer, error) { return io.NopCloser(nil), nil })
	policy, month, rerun := idem.WithPolicy(idem.Payments), idem.WithRetention(720*time.Hour), idem.WithRecovery(idem.Rerun())
	for name, tt := range map[string]struct {
		opts       options
		rejectedBy []string
		want       error
		text       string
	}{
		"policy first":           {opts: options{policy, month, rerun}},
		"policy after retention": {options{month, policy}, all, idem.ErrInvalidPolicy, "WithRetention"},
		"policy after recovery":  {options{rerun, policy}, all, idem.ErrInvalidPolicy, "WithRecovery"},
		"shortest retention":     {opts: options{idem.WithRetention(idem.MinRetention)}},
		"retention without unit": {options{idem.WithRetention(3600)}, all, idem.ErrInvalidPolicy, "at least 100ms"},
		"WithBolt":               {options{limit}, []string{"Start", "New"}, idem.ErrInvalidInput, "WithBolt"},
		"second WithBolt":        {options{limit, cache}, all, idem.ErrInvalidInput, "second WithBolt"},
		"WithJanitor":            {options{janitor}, []string{"New"}, idem.ErrInvalidInput, "WithJanitor"},
		"second WithJanitor":     {options{janitor, janitor}, all, idem.ErrInvalidInput, "second WithJanitor"},
		"two companions":         {options{companion, companion}, []string{"New"}, idem.ErrInvalidInput, "WithCompanion"},
	} {
		for constructor, open := range constructors {
			t.Run(name+"/"+constructor, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				g, err := open(filepath.Join(dir, "idem.db"), tt.opts...)
				if !slices.Contains(tt.rejectedBy, constructor) {
					require.NoError(t, err)
					require.NoError(t, g.Close())
					return
				}
				require.ErrorIs(t, err, tt.want)
				require.ErrorContains(t, err, tt.text)
				left, err := os.ReadDir(dir)
				require.NoError(t, err)
				require.Empty(t, left)
			})
		}
	}
}
