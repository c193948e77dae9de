package upgrade_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/stored"
	"github.com/idembolt/idem/tests/internal/hook"
)

func withImportedLists(t *testing.T) []string { return stored.ReleasesSince(t, root, "47a5a46c") }

func TestImportedListIsASortedRun(t *testing.T) {
	t.Parallel()
	for _, release := range withImportedLists(t) {
		t.Run(release, func(t *testing.T) {
			s, err := idem.OpenBoltStore(t.Context(), stored.Unpack(t, "testdata/"+release+"/imported.db"), idem.BoltConfig{ReadOnly: true})
			require.NoError(t, err)
			defer func() { require.NoError(t, s.Close()) }()
			require.NotEmpty(t, hook.Runs(s))

			found := 0
			for rec, err := range s.Scan(t.Context(), idem.Query{}) {
				require.NoError(t, err)
				if rec.Key.Scope == importedScope {
					found++
				}
			}
			require.Equal(t, importedKeys, found)
		})
	}
}

func TestImportedKeysReplayUntilTheyExpire(t *testing.T) {
	t.Parallel()
	const newResult = -1
	work := func(context.Context, *idem.Attempt) (int, error) { return newResult, nil }
	opens := map[string]func(string, ...idem.Option) (*idem.Guard, error){"Open": idem.Open, "OpenShared": idem.OpenShared}
	for _, release := range withImportedLists(t) {
		for name, open := range opens {
			t.Run(release+"/"+name, func(t *testing.T) {
				db := stored.Unpack(t, "testdata/"+release+"/imported.db")
				synctest.Test(t, func(t *testing.T) {
					time.Sleep(time.Until(heldAt.Add(importedRetention - time.Hour)))
					g, err := open(db)
					require.NoError(t, err)
					defer func() { require.NoError(t, g.Close()) }()
					call := func(row int) int {
						res, err := idem.Do(t.Context(), g, importedKey(row), "any input", work, idem.WithRetention(idem.API.Retention))
						require.NoError(t, err)
						return res.Value
					}

					for row := range importedKeys {
						require.Equal(t, row, call(row))
					}
					time.Sleep(2 * time.Hour)
					require.Equal(t, newResult, call(0))
				})
			})
		}
	}
}
