package change

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/result"
)

// newTestErasure returns an erasure of the text "secret", which count records hold.
func newTestErasure(t *testing.T, count int, edit func(*idem.Record)) (*purgeCommand, *bytes.Buffer) {
	t.Helper()
	a, errOut := newTestApp(t, 0)
	require.NoError(t, a.Use(t.Context(), app.Write, func(s app.Store) error {
		for i := range count {
			rec := testRecord(s, fmt.Sprintf("%04d", i))
			rec.Value = []byte(`"secret"`)
			edit(&rec)
			_, err := s.Create(t.Context(), rec)
			require.NoError(t, err)
		}
		return nil
	}))
	c := newTestPurge(a)
	c.keepKeys, c.filter.Contains = true, "secret"
	return c, errOut
}

func storedValue(t *testing.T, a *app.App, id string) (value string) {
	t.Helper()
	require.NoError(t, a.Use(t.Context(), app.Read, func(s app.Store) error {
		rec, err := s.Get(t.Context(), idem.Key{Scope: "charge", ID: id})
		value = string(rec.Value)
		return err
	}))
	return value
}

func TestErasureRejectsOtherModes(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{"--scope s --backup file", "--expired", "--state expired", "s/1 --damaged", "s/1 --include-processing", ""} {
		a, errOut := newTestApp(t, 0)
		cmd := newPurgeCommand(a)
		require.NoError(t, cmd.ParseFlags(strings.Fields("--keep-keys --yes "+flags)))
		cmd.SetContext(t.Context())
		require.Equal(t, app.ExitUsage, a.Report(t.Context(), cmd.RunE(cmd, cmd.Flags().Args())), flags)
		require.Regexp(t, "--keep-keys excludes|specify what to erase", errOut.String())
	}
}

func TestErasureAsks(t *testing.T) {
	t.Parallel()
	for answer, left := range map[string]string{"y\n": "", "n\n": `"secret"`} {
		c, errOut := newTestErasure(t, 2, func(*idem.Record) {})
		c.yes, c.In = false, strings.NewReader(answer)
		err := c.keepingKeys(t.Context(), app.Printer{})
		require.Equal(t, left == "", err == nil, "%v", err)
		require.Contains(t, errOut.String(), "The results of 2 of 2 records in idem.db would be erased.")
		require.Equal(t, left, storedValue(t, c.App, "0001"))
	}
}

func TestErasureNamesWhatRemains(t *testing.T) {
	t.Parallel()
	c, errOut := newTestErasure(t, namedUnerased+3, func(rec *idem.Record) {
		switch rec.Key.ID {
		case "0000":
			rec.Key.ID = "secret"
		case "0001":
			rec.State, rec.Resume, rec.Steps = idem.Interrupted, true, []idem.StepResult{{Name: "reserve"}}
		case "0002":
			rec.Kind, rec.Owner = kind.Table, ""
		default:
			rec.State = idem.Interrupted
		}
	})
	require.Equal(t, app.ExitPartial, c.Report(t.Context(), c.run(t.Context(), nil)))
	for _, line := range []string{
		"charge/0001 cannot be erased: its next call needs its finished steps", "charge/0002 cannot be erased: it is data of kind table",
		"charge/0020 cannot be erased: it is interrupted\nidemctl: 2 other records", "22 records cannot be erased",
		"the text remains in the name of 1 key", "Erased the results of 1 record.", "Compacted the file",
	} {
		require.Contains(t, errOut.String(), line)
	}
	require.Empty(t, storedValue(t, c.App, "secret"))
	for _, id := range []string{"0001", "0002", "0003"} {
		require.NotEmpty(t, storedValue(t, c.App, id))
	}
}

func TestErasureLeavesChangedRecords(t *testing.T) {
	t.Parallel()
	c, _ := newTestErasure(t, 2, func(*idem.Record) {})
	plan, err := c.preview(t.Context(), app.Printer{})
	require.NoError(t, err)
	require.NoError(t, c.Use(t.Context(), app.Write, func(s app.Store) error {
		rec, err := s.Get(t.Context(), idem.Key{Scope: "charge", ID: "0001"})
		require.NoError(t, err)
		_, err = s.Swap(t.Context(), rec.Version, rec)
		return err
	}))
	require.NoError(t, c.erase(t.Context(), plan))
	require.Equal(t, 1, plan.Erased)
	require.ErrorContains(t, plan.erasureErr(), "1 record was changed concurrently")
	require.NotEmpty(t, storedValue(t, c.App, "0001"))
}

// TestErasureStoppedBeforeItsChunks stops an erasure at each point in turn, and runs it again.
func TestErasureStoppedBeforeItsChunks(t *testing.T) {
	t.Parallel()
	between := 0
	for asks, code := int64(0), app.ExitInterrupt; code != 0; asks++ {
		c, errOut := newTestErasure(t, 1, func(*idem.Record) {})
		require.NoError(t, c.Use(t.Context(), app.Write, func(s app.Store) error {
			w := result.NewChunkWriter(s, result.Chunks{Kind: kind.RunChunk, Key: idem.Key{Scope: "charge", ID: "0000"}, Version: 1}, 1<<20, time.Hour)
			w.Add([]byte("secret"))
			w.Finish()
			return w.Err()
		}))
		ctx := newFuse(t.Context(), asks)
		code = c.Report(ctx, c.run(ctx, nil))
		if storedValue(t, c.App, "0000") == "" && countRecords(t, c.App) == 2 {
			between++
			require.Contains(t, errOut.String(), "run it again to continue")
		}
		require.NoError(t, c.run(t.Context(), nil))
		require.Empty(t, storedValue(t, c.App, "0000"))
		require.EqualValues(t, 1, countRecords(t, c.App))
	}
	require.Positive(t, between)
}
