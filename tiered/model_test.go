package tiered

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/interleave"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// rule is one that the model can be run without, as proof that it finds that.
type rule string

const (
	copiesAge            rule = "a copy is believed for MaxAge"
	copiesReplaceNothing rule = "a copy replaces nothing"
	changesBlock         rule = "a change puts a block first"
)

// model runs operations on a Store over two small ones.
type model struct {
	kinds  []purpose
	broken rule
	frozen bool // the clock of the front store stands still: nothing expires there
	store  *Store

	// Of the step that is made.
	tape  interleave.Tape[answer]
	world *world
	fault fault
	call  string // of a small store
	began moment
	wrong error
}

func newModel(t *testing.T, broken rule, kinds ...purpose) *model {
	m := &model{kinds: kinds, broken: broken}
	var err error
	m.store, err = New(small{m, true}, small{m, false}, Config{MaxAge: maxAge, Timeout: time.Hour, Secret: make([]byte, 16)})
	require.NoError(t, err)
	return m
}

func (m *model) fail(format string, args ...any) {
	if m.wrong == nil {
		m.wrong = fmt.Errorf(format, args...)
	}
}

// retention is until when a result is kept that is written now. They end together: fewer states differ.
func (m *model) retention() time.Time {
	const together = 4 * tick
	return start.Add(m.began.now.Sub(start).Truncate(together) + together)
}

// scenario is what may happen while each of two processes does two operations on two keys.
type scenario struct {
	name   string
	left   budget
	frozen bool
	kinds  []purpose
}

// TestModel goes through every state that each scenario can lead to. It is the proof of what the package documentation promises.
func TestModel(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	scenarios := []scenario{
		{"nothing goes wrong", budget{ticks: 1}, false, []purpose{work, purge, correct}},
		{"the front store forgets", budget{losses: 1}, false, []purpose{work, purge}},
		{"the front store is restored from a dump", budget{reverts: 1}, false, []purpose{work, purge}},
		{"a call of a store fails", budget{faults: 1}, false, []purpose{work, purge}},
		{"a process crashes and starts again", budget{crashes: 1}, false, []purpose{work, purge}},
	}
	if testing.Short() {
		search(t, scenarios[3:4])
		return
	}
	require.Equal(t, 197_018, search(t, scenarios), "the search reaches other states than before")
}

// TestTortureModel is TestModel with more that happens.
func TestTortureModel(t *testing.T) {
	if os.Getenv("IDEM_TORTURE") == "" {
		t.Skip("set IDEM_TORTURE: it takes minutes and some GiB of memory")
	}
	states := search(t, []scenario{
		{"calls of stores fail", budget{faults: 2}, false, []purpose{work, purge, correct}},
		{"a call fails, and time passes", budget{ticks: 2, faults: 1}, false, []purpose{work, purge}},
		{"a call fails, and the front store is restored from a dump", budget{faults: 1, reverts: 1}, false, []purpose{work, purge}},
		{"a dump comes back late, and the clock of the front store stands still", budget{ticks: 2, reverts: 1}, true, []purpose{work, purge}},
		{"a call fails, a process crashes, and the front store forgets", budget{faults: 1, crashes: 1, losses: 1}, false, []purpose{work, purge}},
		{"copies and blocks run out", budget{ticks: 5}, false, []purpose{work, purge}},
	})
	require.Equal(t, 6_010_704, states, "the search reaches other states than before")
}

func search(t *testing.T, scenarios []scenario) (all int) {
	for _, c := range scenarios {
		w := newWorld(t, "", c.left, c.kinds...)
		w.m.frozen = c.frozen
		began := time.Now()
		states, err := interleave.Search(w)
		require.NoError(t, err, c.name)
		t.Logf("%s: %d states in %s", c.name, states, time.Since(began).Round(time.Millisecond))
		all += states
	}
	t.Logf("%d states", all)
	return all
}

// TestModelFindsBrokenRules takes away one rule after the other.
func TestModelFindsBrokenRules(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		broken     rule
		left       budget
		operations [2]int
	}{
		{copiesAge, budget{ticks: 2, reverts: 1}, [2]int{3, 0}},
		{copiesReplaceNothing, budget{}, [2]int{2, 2}},
		{changesBlock, budget{}, [2]int{2, 2}},
	} {
		w := newWorld(t, c.broken, c.left, work, purge)
		w.m.frozen = c.broken == copiesAge
		for i, n := range c.operations {
			w.procs[i].left = n
		}
		_, err := interleave.Search(w)
		require.ErrorContains(t, err, "was returned", "without the rule that %s", c.broken)
		t.Logf("without the rule that %s: %v", c.broken, err)

		w.m.broken = ""
		_, err = interleave.Search(w)
		require.NoError(t, err)
	}
}

func newWorld(t *testing.T, broken rule, left budget, kinds ...purpose) world {
	w := world{m: newModel(t, broken, kinds...), left: left}
	for i := range w.procs {
		w.procs[i].left = 2
	}
	return w
}
