package migrate

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/stores/capability"
	"github.com/idembolt/idem/internal/testkit/interleave"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// rule is one that the model can be run without, as proof that it finds that.
type rule string

const (
	callsAreConfirmed rule = "a call of the old store counts if that still decides afterwards"
	placesAreTaken    rule = "a record is put only where a place was taken before it was read"
	placesAreKnown    rule = "a place is no record"
	movedIsRemoved    rule = "what has moved is removed from the old store"
	versionsGoOn      rule = "versions go on above those of the old store"
	copyWaits         rule = "copying ends when no place can be left"
)

// model runs operations on a Store over two small ones.
type model struct {
	kinds  []kindOf
	keys   int
	broken rule
	store  *Store

	// Of the step that is made.
	tape    interleave.Tape[answer]
	world   *world
	fault   fault
	working bool   // it is no part of the move
	call    string // of a small store
	began   truth
	wrong   error
}

// maxCalls is more calls of small stores than one call of the Store can need in any scenario.
const maxCalls = 40

func (m *model) fail(format string, args ...any) {
	if m.wrong == nil {
		m.wrong = fmt.Errorf(format, args...)
	}
}

// scenario is what may happen while each of two processes does some operations.
type scenario struct {
	name       string
	left       budget
	keys       int
	operations [2]int
	kinds      []kindOf
}

func newWorld(t *testing.T, broken rule, c scenario) world {
	m := &model{kinds: c.kinds, keys: c.keys, broken: broken}
	from, to := small{m, false}, small{m, true}
	m.store = &Store{from: &side{from, capability.OptionalOf(from)}, to: &side{to, capability.OptionalOf(to)}}
	w := world{m: m, left: c.left}
	for i, n := range c.operations {
		w.procs[i] = process{left: n, known: int32(Before)}
	}
	for _, key := range interleave.Keys {
		first := idem.Record{Key: key, State: idem.Completed, Kind: kind, ExpiresAt: start.Add(forever), Value: note{phase: Before}.value()}
		_, err := w.notes.Create(first, start)
		require.NoError(t, err)
	}
	return w
}

var (
	results  = []kindOf{works, purges}
	failures = []kindOf{works, fails}
)

// TestModel goes through every state that each scenario can lead to. It is the proof of what the package documentation promises.
func TestModel(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	scenarios := []scenario{
		{"the new store takes over", budget{switches: 1}, 2, [2]int{1, 1}, results},
		{"functions fail meanwhile", budget{switches: 1}, 1, [2]int{2, 1}, failures},
		{"a call of a store fails", budget{switches: 1, faults: 1}, 1, [2]int{1, 1}, results},
		{"a process crashes and starts again", budget{switches: 1, crashes: 1}, 1, [2]int{1, 1}, results},
		{"everything is copied", budget{switches: 1, copies: 1, ticks: 1}, 1, [2]int{1, 0}, results},
	}
	if testing.Short() {
		search(t, scenarios[2:3])
		return
	}
	require.Equal(t, 328_714, search(t, scenarios), "the search reaches other states than before")
}

// TestTortureModel is TestModel with more that happens.
func TestTortureModel(t *testing.T) {
	if os.Getenv("IDEM_TORTURE") == "" {
		t.Skip("set IDEM_TORTURE: it takes minutes and some GiB of memory")
	}
	search(t, []scenario{
		{"two keys", budget{switches: 1}, 2, [2]int{2, 1}, results},
		{"many results", budget{switches: 1}, 1, [2]int{3, 2}, results},
		{"calls of stores fail", budget{switches: 1, faults: 2}, 1, [2]int{1, 1}, results},
		{"a call fails, and functions do", budget{switches: 1, faults: 1}, 1, [2]int{2, 1}, failures},
		{"a call fails, and a process crashes", budget{switches: 1, faults: 1, crashes: 1}, 1, [2]int{1, 1}, failures},
		{"everything is copied, and others work", budget{switches: 1, copies: 1, ticks: 1}, 1, [2]int{1, 1}, results},
	})
}

func search(t *testing.T, scenarios []scenario) (all int) {
	for _, c := range scenarios {
		began := time.Now()
		states, err := explore(t, "", c)
		require.NoError(t, err, c.name)
		t.Logf("%s: %d states in %s", c.name, states, time.Since(began).Round(time.Millisecond))
		all += states
	}
	t.Logf("%d states", all)
	return all
}

// explore searches in fake time, because every Switch waits for other guards to notice.
func explore(t *testing.T, broken rule, c scenario) (states int, err error) {
	synctest.Test(t, func(t *testing.T) { states, err = interleave.Search(newWorld(t, broken, c)) })
	return states, err
}

// TestModelFindsBrokenRules takes away one rule after the other.
func TestModelFindsBrokenRules(t *testing.T) {
	t.Parallel()
	for broken, found := range map[rule]string{
		callsAreConfirmed: "has a result",
		placesAreTaken:    "was removed and is there again",
		placesAreKnown:    "nobody has said that",
		movedIsRemoved:    "was removed and is there again",
		versionsGoOn:      "with the fence 1 after 1",
		copyWaits:         "the new store has a place",
	} {
		c := scenario{"", budget{switches: 1}, 1, [2]int{2, 2}, results}
		if broken == copyWaits {
			c = scenario{"", budget{switches: 1, copies: 1}, 1, [2]int{1, 1}, results}
		}
		_, err := explore(t, broken, c)
		require.ErrorContains(t, err, found, "without the rule that %s", broken)
		t.Logf("without the rule that %s: %v", broken, err)
	}
}
