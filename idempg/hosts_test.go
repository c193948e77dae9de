package idempg

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChoiceOfHost(t *testing.T) {
	writable := func(cluster string, timeline uint64) *hostState {
		return &hostState{writable: true, cluster: cluster, timeline: timeline}
	}
	standby := &hostState{}
	// Each step reports both hosts, nil for no answer, and then expects a choice.
	type step struct {
		first, second *hostState
		want          int
	}
	for name, steps := range map[string][]step{
		"promotion":                {{writable("a", 1), standby, 0}, {nil, standby, 0}, {nil, writable("a", 2), 1}},
		"old primary returns":      {{nil, writable("a", 2), 1}, {writable("a", 1), writable("a", 2), 1}, {writable("a", 1), nil, 1}},
		"promotion is undone":      {{writable("a", 1), writable("a", 2), 1}, {writable("a", 1), standby, 0}},
		"two routes to one server": {{nil, writable("a", 1), 1}, {writable("a", 1), writable("a", 1), 0}},
		"unrelated clusters":       {{writable("a", 1), writable("b", 7), 0}},
		"timeline withheld":        {{writable("", 0), writable("", 0), 0}, {standby, writable("", 0), 1}},
	} {
		t.Run(name, func(t *testing.T) {
			h := &hosts{states: make([]hostState, 2), chosen: newChoice(noHost)}
			for i, s := range steps {
				for index, state := range []*hostState{s.first, s.second} {
					if state == nil {
						h.report(index, hostState{}, false)
					} else {
						h.report(index, *state, true)
					}
				}
				require.Equal(t, s.want, h.current().index, "step %d", i)
			}
		})
	}
}
