package change

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// inEveryPurge runs a test with and without --keep-keys, on a file and through a service. The
// purge selects count records by their text.
func inEveryPurge(t *testing.T, count int, test func(t *testing.T, c *purgeCommand)) {
	t.Helper()
	for _, name := range []string{"delete file", "delete service", "erase file", "erase service"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, _ := newTestErasure(t, count, func(*idem.Record) {})
			c.keepKeys = strings.HasPrefix(name, "erase")
			if strings.HasSuffix(name, "service") {
				g, err := idem.Open(c.Flags.DB, admin.Socket(admin.Config{}))
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, g.Close()) })
			}
			test(t, c)
		})
	}
}

// replace deletes the record of one id and creates that of another. It skips an empty id.
func replace(t *testing.T, c *purgeCommand, old, id, value string) {
	t.Helper()
	require.NoError(t, c.Use(t.Context(), app.Write, func(s app.Store) error {
		if old != "" {
			rec, err := s.Get(t.Context(), idem.Key{Scope: "charge", ID: old})
			require.NoError(t, err)
			require.NoError(t, s.Delete(t.Context(), rec.Key, rec.Version))
		}
		if id == "" {
			return nil
		}
		rec := testRecord(s, id)
		rec.Value, rec.CreatedAt = []byte(value), rec.CreatedAt.Add(time.Minute) // later on any clock
		_, err := s.Create(t.Context(), rec)
		return err
	}))
}

// onRead is an empty reader that calls a function.
type onRead func()

func (f onRead) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

func TestPurgeCountsWhatChangesAtItsPrompt(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		old, id, value string
		named          bool
		code           int
	}{
		"rerun":                        {old: "0001", id: "0001", value: `"secret"`, code: app.ExitPartial},
		"rerun that no longer matches": {old: "0001", id: "0001", value: `"other"`, code: app.ExitPartial},
		"rerun of a named key":         {old: "0001", id: "0001", value: `"secret"`, named: true, code: app.ExitPartial},
		"named key goes":               {old: "0001", named: true},
		"one arrives":                  {id: "new", value: `"secret"`},
		"one goes and one arrives":     {old: "0001", id: "new", value: `"secret"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inEveryPurge(t, 2, func(t *testing.T, c *purgeCommand) {
				if tt.named {
					c.filter.Prefix, c.filter.Contains = "", ""
					require.NoError(t, c.parseKeys([]string{"charge/0000", "charge/0001"}))
				}
				meanwhile := onRead(func() { replace(t, c, tt.old, tt.id, tt.value) })
				c.yes, c.In = false, io.MultiReader(meanwhile, strings.NewReader("y\n"))
				said := &strings.Builder{}
				c.Err = said
				purge := c.deletingKeys
				if c.keepKeys {
					purge = c.keepingKeys
				}
				require.Equal(t, tt.code, c.Report(t.Context(), purge(t.Context(), app.Printer{})), said)
				require.Equal(t, tt.code != 0, strings.Contains(said.String(), "1 record was changed concurrently"), said)
				if tt.id != "" {
					require.Equal(t, tt.value, storedValue(t, c.App, tt.id))
				}
			})
		})
	}
}

// onWrite calls a function for each write.
type onWrite func()

func (f onWrite) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}

func TestPurgeShowsWhatIsRenewedDuringItsSearch(t *testing.T) {
	t.Parallel()
	for _, keepKeys := range []bool{false, true} {
		const count = 600 // more than the first page
		a, _ := newTestApp(t, count)
		c := newTestPurge(a)
		c.keepKeys = keepKeys
		renewed := false
		c.Out = onWrite(func() {
			if renewed {
				return
			}
			renewed = true
			replace(t, c, "", "new", `"secret"`)
			require.NoError(t, c.Use(t.Context(), app.Write, func(s app.Store) error {
				rec, err := s.Get(t.Context(), idem.Key{Scope: "charge", ID: "0599"})
				require.NoError(t, err)
				_, err = s.Swap(t.Context(), rec.Version, rec)
				return err
			}))
		})
		plan, err := c.preview(t.Context(), app.Printer{Format: render.FormatName})
		require.NoError(t, err)
		require.Equal(t, count, plan.Matched, "the renewed record counts, and the new one does not")
	}
}
