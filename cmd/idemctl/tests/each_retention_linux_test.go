package tests

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEachKeepsTheLaterExpiry(t *testing.T) {
	t.Parallel()
	const year = 365 * 24 * time.Hour
	rows, input := []string{"--format", "csv", "--key", "{id}", "-a", "rows"}, []string{"-a", "list", "--input", "rows"}
	short, long := []string{"--retention", "1h"}, []string{"--retention", "365d"}
	for name, c := range map[string]struct {
		list, first, second []string
		script, item        string
		code, runs          int
	}{
		"changed row":   {rows, short, long, "", "{v}", 1, 1},
		"changed input": {input, short, long, "", "{}", 1, 1},
		"interrupted":   {input, short, long, "exit 137", "{}", 76, 1},
		"owner killed":  {input, short, long, "kill -9 $PPID", "{}", 76, 1},
		"rerun":         {rows, long, []string{"--on-change", "rerun", "--retention", "1h"}, "head -c 600000 /dev/zero", "{v}", 0, 2},
		"rerun after an interruption": {
			input, long, []string{"--on-interrupted", "rerun", "--retention", "1h"}, "test $IDEM_ATTEMPT = 2 || exit 137", "{}", 0, 2,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)
			write := func(name, text string) {
				require.NoError(t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
			}
			each := []string{"each", "--scope", "s", "-o", "json"}
			command := []string{"--", "sh", "-c", "echo ran >>log; " + c.script, "sh", c.item}
			write("list", "a\n")
			write("rows", "id,v\na,1\n")
			s.run(slices.Concat(each, c.list, c.first, command)...)
			write("rows", "id,v\na,2\n")
			code, out, _ := s.run(slices.Concat(each, c.list, c.second, command)...)
			require.Equal(t, c.code, code, out)
			require.Len(t, s.lines("log"), c.runs)

			rec, parts := s.resultAndChunks()
			require.WithinDuration(t, time.Now().Add(year), rec.ExpiresAt, time.Hour)
			for _, part := range parts {
				require.True(t, part.ExpiresAt.After(rec.ExpiresAt), part.Key)
			}
			var summary struct {
				FirstExpiry time.Time `json:"first_expires_at"`
			}
			require.NoError(t, json.Unmarshal([]byte(out), &summary))
			require.WithinDuration(t, rec.ExpiresAt, summary.FirstExpiry, time.Minute)
		})
	}
}

func TestFailFastStopsAtAChangedItem(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	for want, rows := range []string{"id,v\na,1\n", "id,v\na,2\nb,3\n"} {
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "rows"), []byte(rows), 0o600))
		code, _, errOut := s.run("each", "--scope", "s", "--fail-fast", "--format", "csv", "--key", "{id}", "-a", "rows",
			"--", "sh", "-c", "echo ran >>log", "sh", "{v}")
		require.Equal(t, want, code, errOut)
	}
	require.Len(t, s.lines("log"), 1)
}
