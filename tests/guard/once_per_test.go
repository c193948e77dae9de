package guard_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/period"
)

// nights counts the runs of periodic keys. Its clock begins at midnight on 2000-01-01 in UTC.
type nights struct {
	guard *idem.Guard
	runs  []string
}

func inNights(t *testing.T, test func(*testing.T, *nights)) {
	t.Helper()
	t.Setenv(period.Variable, "")
	synctest.Test(t, func(t *testing.T) {
		g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
		require.NoError(t, err)
		defer func() { require.NoError(t, g.Close()) }()
		test(t, &nights{guard: g})
	})
}

var daily = idem.WithOncePer("day", time.UTC)

func (n *nights) do(ctx context.Context, id string, work func(context.Context) error, opts ...idem.CallOption) error {
	_, err := idem.Do(ctx, n.guard, idem.Key{Scope: "job", ID: id}, nil, func(ctx context.Context, a *idem.Attempt) (struct{}, error) {
		n.runs = append(n.runs, a.Key().ID)
		return struct{}{}, work(ctx)
	}, opts...)
	return err
}

func taking(d time.Duration) func(context.Context) error {
	return func(context.Context) error { time.Sleep(d); return nil }
}

func TestOncePerRunsOnceInEachPeriod(t *testing.T) {
	const calls = 320
	for _, tt := range []struct {
		length string
		every  time.Duration
		runs   int
	}{
		{"15m", time.Minute, 22}, {"6h", time.Hour, 54}, {"24h", time.Hour, 14}, {"3d", 24 * time.Hour, 107},
		{"week", 24 * time.Hour, 47}, {"month", 24 * time.Hour, 11}, {"year", 48 * time.Hour, 2},
	} {
		t.Run(tt.length, func(t *testing.T) {
			inNights(t, func(t *testing.T, n *nights) {
				for range calls {
					require.NoError(t, n.do(t.Context(), "a", taking(0), idem.WithOncePer(tt.length, time.UTC), idem.WithPolicy(idem.Payments)))
					time.Sleep(tt.every)
				}
				require.Len(t, n.runs, tt.runs)
			})
		})
	}
}

func TestOncePerRejects(t *testing.T) {
	inNights(t, func(t *testing.T, n *nights) {
		for _, length := range []string{"", "7h", "0d", "1001d", "1w", "1.5h", "-3d", "3dd", "90s"} {
			require.ErrorIs(t, n.do(t.Context(), "a", taking(0), idem.WithOncePer(length, time.UTC)), idem.ErrInvalidInput, length)
		}
		require.ErrorIs(t, n.do(t.Context(), "a", taking(0), daily, idem.WithKind("http")), idem.ErrInvalidInput)
		require.ErrorAs(t, n.do(t.Context(), "a", taking(0), daily, idem.WithRetention(time.Hour)), new(*idem.PolicyError))
		_, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), daily)
		require.ErrorIs(t, err, idem.ErrInvalidInput)
		require.Empty(t, n.runs)
	})
}

func TestOncePerWaitsForAnotherPeriod(t *testing.T) {
	for name, tt := range map[string]struct {
		takes, waits time.Duration
		opts         []idem.CallOption
		err          error
	}{
		"until it ends":           {26 * time.Hour, time.Hour, []idem.CallOption{daily}, nil},
		"until its period ends":   {50 * time.Hour, 23 * time.Hour, []idem.CallOption{daily}, idem.ErrInProgress},
		"for WithWait":            {26 * time.Hour, time.Minute, []idem.CallOption{daily, idem.WithWait(time.Minute)}, idem.ErrInProgress},
		"not with a wait of 0":    {26 * time.Hour, 0, []idem.CallOption{daily, idem.WithWait(0)}, idem.ErrInProgress},
		"not with another length": {26 * time.Hour, 0, []idem.CallOption{idem.WithOncePer("2d", time.UTC)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			inNights(t, func(t *testing.T, n *nights) {
				first := make(chan error)
				go func() { first <- n.do(t.Context(), "a", taking(tt.takes), daily) }()
				time.Sleep(25 * time.Hour)
				began := time.Now()
				require.ErrorIs(t, n.do(t.Context(), "a", taking(0), tt.opts...), tt.err)
				require.WithinDuration(t, began.Add(tt.waits), time.Now(), time.Second)
				require.NoError(t, <-first)
				require.Equal(t, tt.err == nil, len(n.runs) == 2)
			})
		})
	}
}

func TestOncePerAdoptsAnotherZone(t *testing.T) {
	t.Setenv("TZ", "UTC")
	inNights(t, func(t *testing.T, n *nights) {
		require.NoError(t, n.do(t.Context(), "a", taking(0), idem.WithOncePer("day", time.FixedZone("", 3600))))
		action, _, err := n.guard.Predict(t.Context(), idem.Key{Scope: "job", ID: "a"}, nil, idem.WithOncePer("day", nil))
		require.NoError(t, err)
		require.Equal(t, idem.ActionReplay, action)
		require.NoError(t, n.do(t.Context(), "a", taking(0), idem.WithOncePer("day", nil)))
		require.NoError(t, n.do(t.Context(), "a", taking(0), daily))
		require.Equal(t, []string{"a@2000-01-01@+01:00", "a@2000-01-01@UTC"}, n.runs)
	})
}

func TestNestedCallTakesThePeriodOfItsJob(t *testing.T) {
	inNights(t, func(t *testing.T, n *nights) {
		time.Sleep(23*time.Hour + 30*time.Minute)
		var outliving context.Context
		require.NoError(t, n.do(t.Context(), "etl", func(ctx context.Context) error {
			outliving = context.WithoutCancel(ctx)
			extract := func() error { return n.do(ctx, "extract", taking(time.Hour), daily, idem.WithRetention(time.Hour)) }
			publish := func(ctx context.Context) error { return n.do(ctx, "publish", taking(40*time.Hour), daily) }
			return errors.Join(
				extract(),
				n.do(ctx, "tokyo", taking(0), idem.WithOncePer("day", time.FixedZone("", 9*3600))),
				n.do(ctx, "hourly", publish, idem.WithOncePer("hour", time.UTC)),
				extract(),
			)
		}, daily))
		require.NoError(t, n.do(outliving, "publish", taking(0), daily))
		require.Equal(t, []string{
			"etl@2000-01-01@UTC", "extract@2000-01-01@UTC", "tokyo@2000-01-02@+09:00", "hourly@2000-01-02T00+00:00@UTC",
			"publish@2000-01-01@UTC", "publish@2000-01-03@UTC",
		}, n.runs)
	})
}

// time.Local is global, so each case has a process.
func TestOncePerInAnAssignedZone(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Go ignores TZ there")
	}
	const variable = "IDEM_TEST_MACHINE_ZONE"
	machine := os.Getenv(variable)
	if machine == "" {
		for _, zone := range []string{"UTC", "Asia/Shanghai", "America/Los_Angeles"} {
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
			cmd.Env = append(os.Environ(), "TZ="+zone, variable+"="+zone)
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s: %s", zone, out)
		}
		return
	}
	inNights(t, func(t *testing.T, n *nights) { // the machine's zone still accepts a run in any other
		time.Sleep(12 * time.Hour)
		require.NoError(t, n.do(t.Context(), "a", taking(0), idem.WithOncePer("day", time.FixedZone("", 3600))))
		require.NoError(t, n.do(t.Context(), "a", taking(0), idem.WithOncePer("day", time.Local)))
		require.Len(t, n.runs, 1)
	})
	for _, name := range []string{"Asia/Shanghai", "UTC"} {
		zone, err := time.LoadLocation(name)
		require.NoError(t, err)
		time.Local = zone
		inNights(t, func(t *testing.T, n *nights) {
			for _, at := range []int{7, 9, 23, 24 + 7} {
				time.Sleep(time.Until(time.Date(2000, 1, 3, at, 0, 0, 0, zone)))
				require.NoError(t, n.do(t.Context(), "a", taking(0), idem.WithOncePer("day", zone)))
			}
			require.Equal(t, []string{"a@2000-01-03@" + name, "a@2000-01-04@" + name}, n.runs)
		})
		inNights(t, func(t *testing.T, n *nights) { // only the same zone shares the machine's keys
			time.Sleep(12 * time.Hour)
			require.NoError(t, n.do(t.Context(), "a", taking(0), idem.WithOncePer("day", nil)))
			require.NoError(t, n.do(t.Context(), "a", taking(0), idem.WithOncePer("day", zone)))
			require.Equal(t, slices.Compact([]string{"a@2000-01-01@" + machine, "a@2000-01-01@" + name}), n.runs)
		})
	}
}
