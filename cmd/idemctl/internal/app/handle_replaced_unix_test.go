//go:build unix

package app

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/engine/boltfile"
)

// A job has fingerprints of the old secret and must stop. The web UI has none and continues.
func TestHandleMeetsAStoreWithAnotherSecret(t *testing.T) {
	commands := map[string]struct {
		access Access
		want   error
	}{
		"job":     {Write | Create | Shared | Job, idem.ErrPoisoned},
		"dry run": {Read | Shared, idem.ErrPoisoned},
		"web UI":  {Write | Transient, nil},
	}
	opens := map[string]func(string, ...idem.Option) (*idem.Guard, error){"file": idem.OpenShared, "service": idem.Open}
	for name, command := range commands {
		for before, openBefore := range opens {
			for after, openAfter := range opens {
				t.Run(name+"/"+before+" to "+after, func(t *testing.T) {
					a, key := withOneRecord(t)
					path, _, err := a.ExistingPath()
					require.NoError(t, err)
					old, err := openBefore(path, admin.Socket(admin.Config{}))
					require.NoError(t, err)
					h, err := a.Open(t.Context(), command.access)
					require.NoError(t, err)
					require.NoError(t, old.Close())

					require.NoError(t, os.Remove(path))
					next, err := openAfter(path, admin.Socket(admin.Config{}))
					require.NoError(t, err)
					defer func() { require.NoError(t, next.Close()) }()
					_, err = idem.Do(t.Context(), next, key, "input", func(context.Context, *idem.Attempt) (int, error) { return 1, nil })
					require.NoError(t, err)
					time.Sleep(boltfile.IdentityInterval) // until then a lookup may use the old file

					_, err = h.Get(t.Context(), key)
					require.ErrorIs(t, err, command.want)
				})
			}
		}
	}
}
