package guard_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestReplacedOptionIsLoggedOnce(t *testing.T) {
	t.Parallel()
	type options = []idem.CallOption
	const (
		month     = 720 * time.Hour
		preset    = 72 * time.Hour
		advice    = ` has no effect, because a later WithPolicy replaces it: pass WithPolicy first" `
		retention = `level=WARN msg="idem: WithRetention` + advice + "ignored=720h0m0s used=72h0m0s"
		recovery  = `level=WARN msg="idem: WithRecovery` + advice + "ignored=rerun used=fail"
	)
	long, rerun, payments := idem.WithRetention(month), idem.WithRecovery(idem.Rerun()), idem.WithPolicy(idem.Payments)
	tests := map[string]struct {
		guard, call options
		kept        time.Duration
		logged      []string
	}{
		"retention of a guard":      {options{long, payments}, nil, preset, []string{retention}},
		"recovery of a guard":       {options{rerun, payments}, options{idem.WithKind("k")}, preset, []string{recovery}},
		"both of a call":            {nil, options{long, rerun, payments}, preset, []string{retention + " scope=s", recovery + " scope=s"}},
		"of a guard and of a call":  {options{long, payments}, options{long, payments}, preset, []string{retention, retention + " scope=s"}},
		"policy first":              {options{payments, long, rerun}, options{payments, long, rerun}, month, nil},
		"set again afterwards":      {options{long, rerun, payments, long, rerun}, nil, month, nil},
		"the policy has the same":   {options{idem.WithRetention(preset), idem.WithRecovery(idem.FailClosed()), payments}, nil, preset, nil},
		"a call overrides defaults": {options{long, rerun}, options{payments}, preset, nil},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log strings.Builder
			opts := []idem.Option{}
			for _, o := range tt.guard {
				opts = append(opts, o)
			}
			g := memoryGuard(t, append(opts, idem.WithLogger(slog.NewTextHandler(&log, nil)))...)
			for _, id := range []string{"a", "a", "b"} {
				res, err := idem.Do(t.Context(), g, idem.Key{Scope: "s", ID: id}, nil, returns(1, nil), tt.call...)
				require.NoError(t, err)
				require.Equal(t, tt.kept, res.Record.ExpiresAt.Sub(res.Record.UpdatedAt))
			}
			var logged []string
			for line := range strings.Lines(log.String()) {
				_, afterTime, _ := strings.Cut(strings.TrimSpace(line), " ")
				logged = append(logged, afterTime)
			}
			require.Equal(t, tt.logged, logged)
		})
	}
}
