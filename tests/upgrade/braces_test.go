package upgrade_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// The half-finished batch of resumedWithBraces resumes only with the command lines that its release gave it.
func TestBracesKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	program := buildIdemctl(t)
	only := []string{"-I", "{}"}
	literal := []string{"<stop><{.}><{1}>", "<left/d.txt><{.}><{1}>", "<left/e f.tar.gz><{.}><{1}>"}
	replaced := []string{"<stop><stop><stop>", "<left/d.txt><left/d><left/d.txt>", "<left/e f.tar.gz><left/e f.tar><left/e f.tar.gz>"}
	for name, c := range map[string]struct {
		release, item      string
		wrong, right, want []string
	}{
		"literal":   {stored.ThirdRelease, "{}", nil, only, literal},
		"respelled": {stored.ThirdRelease, "@@", nil, []string{"-I", "@@"}, literal},
		"replaced":  {stored.FourthRelease, "{}", only, nil, replaced},
	} {
		t.Run(name, func(t *testing.T) {
			old := idemctl{program, stored.Unpack(t, "testdata/"+c.release+"/closed.db")}
			r := &stored.Run{T: t, Key: idem.Key{ID: "each-braces"}}
			for _, want := range [][]string{c.want, {}} { // first the items tell, then the scope's record
				code, ran := old.halfFinished(r, c.wrong, "{}", "{.}", "{1}")
				require.NotZero(t, code)
				require.Empty(t, ran)
				code, ran = old.halfFinished(r, c.right, c.item, "{.}", "{1}")
				require.Zero(t, code)
				require.Equal(t, want, ran)
			}
		})
	}

	t.Run("messages", func(t *testing.T) {
		db := stored.Unpack(t, "testdata/"+stored.ThirdRelease+"/closed.db")
		resume := func() string {
			cmd := idemctl{program, db}.command("each", "--scope", "each-braces", "--", "sh", "-c", logScript, "sh", "{}", "{.}", "{1}")
			cmd.Dir, cmd.Stdin = t.TempDir(), strings.NewReader("new\n")
			out, _ := cmd.CombinedOutput()
			return string(out)
		}
		require.Contains(t, resume(), "-I {} to resume with the same command lines")

		g := stored.Open(t, db)
		for _, id := range []string{"done/a.txt", "done/b c.tar.gz", "stop"} {
			rec, err := g.Store().Get(t.Context(), idem.Key{Scope: "each-braces", ID: id})
			require.NoError(t, err)
			require.NoError(t, g.Store().Delete(t.Context(), rec.Key, rec.Version))
		}
		require.NoError(t, g.Close())
		out := resume()
		require.Equal(t, 1, strings.Count(out, "its records do not show"), out)
		require.Contains(t, out, "1 completed")
		require.NotContains(t, resume(), "its records do not show")
	})
}
