// Package interleave finds what can happen when several processes work on stores: it runs the real code
// of an operation one call of a store at a time, and tries every order in which the calls of all processes can follow each other.
//
// Between two calls an operation is nothing but the answers that it has got so far. To go on with it, [Tape.Run] runs it
// from its beginning and gives it the same answers again; the first call beyond them is made, and the next one stops it.
// So a state is a plain value, can be compared with others, and goes on in as many ways as there are.
package interleave

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// Tape holds the answers that one operation has got. The operation must depend on nothing else: no clock, no random
// numbers, no goroutines.
type Tape[A any] struct {
	answers []A
	at      int
	made    bool
}

// stopped unwinds an operation that has come to its next call.
type stopped struct{}

// Ask returns the next answer of the tape, or makes the call and records its answer.
func (t *Tape[A]) Ask(call func() A) A {
	if t.at == len(t.answers) {
		if t.made {
			panic(stopped{})
		}
		t.made = true
		t.answers = append(t.answers, call())
	}
	t.at++
	return t.answers[t.at-1]
}

// Note returns the next answer of the tape, or records what is read now. It is not a call: nothing can come between it and
// the call before.
func (t *Tape[A]) Note(read func() A) A {
	if t.at == len(t.answers) {
		t.answers = append(t.answers, read())
	}
	t.at++
	return t.answers[t.at-1]
}

// Run goes on with the operation by one call. It returns all answers until now, and whether the operation has ended.
func (t *Tape[A]) Run(answers []A, operation func()) (after []A, ended bool) {
	t.answers, t.at, t.made = answers[:len(answers):len(answers)], 0, false
	defer func() {
		after = t.answers
		if r := recover(); r != nil {
			if _, ok := r.(stopped); !ok {
				panic(r)
			}
		}
	}()
	operation()
	return nil, true
}

// State is a value that says what has happened until now.
type State[S any] interface {
	// Encode appends what tells this state from others. States that are encoded alike must go on alike.
	Encode(b []byte) []byte
	// Next calls visit with every state that can follow, what leads to it, and what is wrong with it, or nil.
	Next(visit func(next S, step string, wrong error))
}

type node[S any] struct {
	state  S
	step   string
	before *node[S]
}

// Search visits every state that can follow from start. It returns how many there are, or the steps to the first one that
// is wrong.
func Search[S State[S]](start S) (states int, err error) {
	seen := make(map[[sha256.Size]byte]struct{})
	todo := []*node[S]{{state: start}}
	var buffer []byte
	for len(todo) > 0 && err == nil {
		from := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		from.state.Next(func(next S, step string, wrong error) {
			if err != nil {
				return
			}
			to := &node[S]{next, step, from}
			if wrong != nil {
				err = fmt.Errorf("%w, after:%s", wrong, to.steps())
				return
			}
			buffer = next.Encode(buffer[:0])
			sum := sha256.Sum256(buffer)
			if _, ok := seen[sum]; !ok {
				seen[sum] = struct{}{}
				todo = append(todo, to)
			}
		})
	}
	return len(seen), err
}

func (n *node[S]) steps() string {
	var all []string
	for ; n.before != nil; n = n.before {
		all = append(all, n.step)
	}
	var text strings.Builder
	for i := len(all) - 1; i >= 0; i-- {
		text.WriteString("\n  " + all[i])
	}
	return text.String()
}
