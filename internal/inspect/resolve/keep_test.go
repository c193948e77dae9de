package resolve_test

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/result"
)

// resolved stores an interrupted key with a value, applies the resolutions, and returns its record.
func resolved[T any](t *testing.T, recordKind string, value T, all ...resolve.Resolution) idem.Record {
	t.Helper()
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	argv, err := idem.NewFingerprint(make([]byte, 32), idem.Parts{{Name: "argv", Data: []byte("job")}})
	require.NoError(t, err)
	encoded, err := json.Marshal(value)
	require.NoError(t, err)
	rec, err := store.Create(t.Context(), idem.Record{
		Key: idem.Key{Scope: "job", ID: "1"}, Kind: recordKind, Fingerprint: argv, State: idem.Interrupted, Attempt: 1,
		Value: encoded, ExpiresAt: time.Now().Add(time.Hour),
	})
	require.NoError(t, err)
	for _, r := range all {
		r.Reason = "checked"
		rec, err = r.Apply(t.Context(), store, &rec)
		require.NoError(t, err)
	}
	return rec
}

func TestCompletingKeepsTheResult(t *testing.T) {
	t.Parallel()
	done, failed := resolve.Resolution{Outcome: resolve.Completed}, resolve.Resolution{Outcome: resolve.Failed, Message: "no"}
	with := func(value string) resolve.Resolution {
		return resolve.Resolution{Outcome: resolve.Completed, Value: []byte(value)}
	}
	ran := result.Command{
		ExitCode: 3, Duration: time.Second, Unflushed: true, FailedCalls: 2,
		Chunks: []result.Piece{{Stream: result.Stdout, Data: []byte("printed")}},
	}
	for name, c := range map[string]struct {
		all           []resolve.Resolution
		output, value string
	}{
		"no value":        {[]resolve.Resolution{done}, "printed", ""},
		"twice":           {[]resolve.Resolution{done, done}, "printed", ""},
		"after a value":   {[]resolve.Resolution{with("7"), done}, "7", "7"},
		"another value":   {[]resolve.Resolution{with("7"), with("8")}, "8", "8"},
		"after a failure": {[]resolve.Resolution{with("7"), failed, done}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rec := resolved(t, kind.Run, ran, c.all...)
			res, ok := result.OfCommand(&rec)
			require.True(t, ok)
			output := ""
			require.NoError(t, res.ReadOutput(t.Context(), nil, rec.Key, func(p result.Piece) { output += string(p.Data) }))
			require.Equal(t, c.output, output)
			res.Chunks, res.StartedAt, res.Duration = nil, time.Time{}, 0
			require.Zero(t, res, "nothing of the failure remains")

			rec = resolved(t, "charge", 1, c.all...)
			require.Equal(t, c.value, string(rec.Value))
			require.Equal(t, c.value == "", rec.ValueOmitted > 0)
		})
	}
}

func TestTheMessageOfAFailureIsMasked(t *testing.T) {
	t.Parallel()
	const masked = "declined by https://…@a.example/…"
	failed := resolve.Resolution{Outcome: resolve.Failed, Message: "declined by https://u:s3cret@a.example/?k=s3cret"}
	rec := resolved(t, kind.Run, result.Command{}, failed)
	res, _ := result.OfCommand(&rec)
	require.Equal(t, masked, rec.Error)
	require.Equal(t, masked+"\n", string(res.Chunks[0].Data))

	failed.Encode = func(_ context.Context, _ *idem.Record, _ bool, text string) ([]byte, error) {
		return json.Marshal(text)
	}
	require.JSONEq(t, `"`+masked+`"`, string(resolved(t, "charge", "", failed).Value))
}
