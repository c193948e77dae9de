package each

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/internal/convention/kind"
)

// The store is empty, so every answer is about the record that the predictor was given.
func TestPredictorOnContent(t *testing.T) {
	t.Parallel()
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	guard, err := idem.New(store, idem.WithKind(runlog.Kind))
	require.NoError(t, err)
	row := func(column, cell string) idem.Parts {
		return rowInput(item{columns: idem.Parts{{Name: column, Data: []byte(cell)}}})
	}
	const keep, adopt, rerun, reject = keepContent, adoptContent, rerunContent, rejectContent
	for name, tt := range map[string]struct {
		kind     string
		state    idem.State
		recorded idem.Parts
		want     [3]contentAction // under --on-change fail, rerun and accept
	}{
		"same":             {runlog.Kind, idem.Completed, row("name", "Ann"), [...]contentAction{keep, keep, keep}},
		"changed":          {runlog.Kind, idem.Completed, row("name", "Bob"), [...]contentAction{reject, rerun, adopt}},
		"changed failure":  {runlog.Kind, idem.Failed, row("name", "Bob"), [...]contentAction{reject, rerun, keep}},
		"other column":     {runlog.Kind, idem.Completed, row("city", "Rome"), [...]contentAction{adopt, adopt, adopt}},
		"no fingerprint":   {runlog.Kind, idem.Completed, nil, [...]contentAction{adopt, adopt, adopt}},
		"imported":         {kind.Imported, idem.Completed, nil, [...]contentAction{keep, adopt, keep}},
		"imported, edited": {kind.Imported, idem.Completed, row("name", "Bob"), [...]contentAction{keep, rerun, keep}},
	} {
		rec := idem.Record{Key: idem.Key{Scope: "s", ID: "a"}, Version: 1, Kind: tt.kind, State: tt.state, ExpiresAt: time.Now().Add(time.Hour)}
		rec.Fingerprint, err = idem.NewFingerprint(store.Secret(), tt.recorded)
		require.NoError(t, err)
		for i, onChange := range []string{"fail", job.RerunChange, job.AcceptChange} {
			p := predictor{guard, &job.Flags{OnChange: onChange}}
			action, _, err := p.onContent(t.Context(), content{parts: row("name", "Ann")}, &rec)
			require.NoError(t, err)
			require.Equal(t, tt.want[i], action, "%s under %s", name, onChange)
		}
	}
}
