package tests

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/result"
)

// resultAndChunks returns the record of s/a and those of its large output.
func (s *shop) resultAndChunks() (head idem.Record, parts []idem.Record) {
	store, err := idem.OpenBoltStore(s.t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{ReadOnly: true})
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, store.Close()) }()
	for rec, err := range store.Scan(s.t.Context(), idem.Query{OmitValues: true}) {
		require.NoError(s.t, err)
		if _, _, isChunk := result.ParseChunkKey(rec.Key); isChunk {
			parts = append(parts, rec)
		} else if rec.Key.String() == "s/a" {
			head = rec
		}
	}
	return head, parts
}

func TestLongerRetentionAppliesToFinishedWork(t *testing.T) {
	t.Parallel()
	const year, size = 365 * 24 * time.Hour, 600_000
	command := []string{"--", "sh", "-c", "echo ran >>log; head -c 600000 /dev/zero", "a"}
	for name, call := range map[string][]string{
		"run":  {"run", "--scope", "s", "--key", "a"},
		"each": {"each", "--scope", "s", "--file", "list"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)
			require.NoError(t, os.WriteFile(filepath.Join(s.dir, "list"), []byte("a\n"), 0o600))
			after := func(flags ...string) (idem.Record, []idem.Record) {
				code, _, errOut := s.run(slices.Concat(call, flags, command)...)
				require.Zero(t, code, errOut)
				return s.resultAndChunks()
			}
			requireUnchanged := func(want idem.Record, flags ...string) {
				got, _ := after(flags...)
				require.Equal(t, want.Version, got.Version, flags)
			}
			first, _ := after("--retention", "1h")
			requireUnchanged(first, "--retention", "1h")
			if name == "each" {
				requireUnchanged(first, "--retention", "365d", "--dry-run")
			}

			extended, parts := after("--retention", "365d")
			require.Equal(t, first.UpdatedAt.Add(year), extended.ExpiresAt)
			require.Len(t, parts, 3)
			for _, part := range parts {
				require.True(t, part.ExpiresAt.After(extended.ExpiresAt), part.Key)
			}
			requireUnchanged(extended, "--retention", "365d")
			if name == "each" { // run shortens its own expiry
				requireUnchanged(extended, "--retention", "1h")
			}

			code, out, errOut := s.run("get", "s/a", "--run-output")
			require.Zero(t, code, errOut)
			require.Len(t, out, size)
			require.Len(t, s.lines("log"), 1)
		})
	}
}
