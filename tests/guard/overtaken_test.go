package guard_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// The calls of a shared file poll, so they wake in any order.
func TestNewestWaitingInputEndsUpLive(t *testing.T) {
	const ms = time.Millisecond
	for name, tc := range map[string]struct {
		inputs []string
		gap    time.Duration // between arrivals; the first call takes a minute
	}{
		"revisions":              {[]string{"1", "2", "3", "4", "5", "6"}, time.Second},
		"changed back":           {[]string{"up", "down", "up"}, time.Second},
		"changed back after end": {[]string{"up", "down", "up"}, 30*time.Second + ms},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "tool.db")
			synctest.Test(t, func(t *testing.T) {
				g, err := idem.OpenShared(path)
				require.NoError(t, err)
				defer func() { require.NoError(t, g.Close()) }()
				for _, id := range []string{"a", "b", "c", "d", "e"} {
					var ran []string
					deploy := func(input string) (idem.Result[string], error) {
						return idem.Do(t.Context(), g, idem.Key{Scope: "site", ID: id}, input, func(context.Context, *idem.Attempt) (string, error) {
							time.Sleep(time.Minute)
							ran = append(ran, input)
							return input, nil
						}, idem.WithRerunOnChange(), idem.WithWait(time.Hour))
					}
					var calls sync.WaitGroup
					for _, input := range tc.inputs {
						calls.Go(func() {
							if res, err := deploy(input); !errors.Is(err, idem.ErrOvertaken) && (err != nil || res.Value != input) {
								t.Errorf("input %s = %q, %v", input, res.Value, err)
							}
						})
						time.Sleep(tc.gap)
					}
					calls.Wait()
					newest := slices.Max(tc.inputs)
					require.Equal(t, newest, ran[len(ran)-1], "%v", ran)

					time.Sleep(time.Minute)
					before, err := g.Store().Get(t.Context(), idem.Key{Scope: "site", ID: id})
					require.NoError(t, err)
					res, err := deploy(newest)
					require.NoError(t, err)
					require.Equal(t, before.Version, res.Record.Version, "a later replay writes nothing")
				}
			})
		})
	}
}
