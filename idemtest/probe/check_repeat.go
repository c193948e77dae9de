package probe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// What is to be done about faults that several checks find.
const (
	reserveKey  = "Reserve the key before the work, in one atomic step (INSERT under a unique index, SET NX). A request that loses the race waits for the result or answers 409."
	storeAnswer = "Store the response with the key when the work is done (status, body, headers that describe it), in the same transaction if there is one, and replay it."
	countThem   = "Count the service's effects: its responses do not reveal them."
)

func repeat(ctx context.Context, p *prober, f *finding) error {
	var again [2]answer
	done, err := p.counting(ctx, func() {
		for i := range again {
			again[i] = p.send(ctx, p.first)
		}
	})
	p.judgeRepeats(f, p.answer, again[:], done)
	return err
}

// restartTime is how long a service may need until it answers again.
const restartTime = time.Minute

func restart(ctx context.Context, p *prober, f *finding) error {
	in := p.intend()
	if first := p.send(ctx, in); !first.done() {
		f.add(Unclear, "the first request got "+first.String(), "")
		return nil
	}
	before := p.send(ctx, in) // what repeats lack anyway is no matter of the restart
	var restarted error
	var again answer
	done, err := p.counting(ctx, func() {
		if restarted = p.config.Restart(ctx); restarted == nil {
			again = p.await(ctx, in, restartTime, func(a answer) bool { return a.status != 0 && a.status < 502 })
		}
	})
	if restarted != nil {
		return fmt.Errorf("restart the service: %w", restarted)
	}
	if err == nil && again.status == 0 {
		err = errors.New("the service does not answer after the restart")
	}
	p.judgeRepeats(f, before, []answer{again}, done)
	if f.verdict >= Likely {
		f.advice = "Keep the keys where they outlive the process, as long as clients may retry."
	}
	return err
}

// judgeRepeats says what the answers to repeats of a finished request mean. done is how far the effects have grown meanwhile.
func (p *prober) judgeRepeats(f *finding, first answer, again []answer, done int64) {
	f.add(OK, summary(append([]answer{first}, again...)...), "")
	if n := p.times(done); n > 0 {
		f.add(Wrong, "a duplicate ran the work again", reserveKey)
	}
	if done < 0 {
		f.add(Unclear, "the count of effects decreased", "Count effects that persist, also across a restart.")
	}
	if first.limited() || slices.ContainsFunc(again, answer.limited) {
		f.rateLimited()
		return
	}
	for _, a := range again {
		if !a.agrees(first) {
			f.add(Wrong, "the repeat does not get the answer of the first request", storeAnswer)
			return
		}
	}
	equal := "the answers are equal"
	if slices.ContainsFunc(again, func(a answer) bool { return a.status != first.status }) {
		f.add(Note, "the repeat reports success with another status", "Replay the first status if clients rely on it.")
		equal = "the answers are otherwise equal"
	}
	for _, a := range again {
		c := p.compare(first, a)
		switch {
		case len(c.lost) > 0:
			f.add(Wrong, "the repeat lacks "+list(c.lost), storeAnswer)
		case !c.content():
			continue
		case p.config.Effects != nil:
			f.add(Note, "the answers differ in "+c.names(), "Replay the first response unchanged if clients rely on it.")
		default:
			f.add(Likely, "the answers differ in "+c.names()+", as if it had been done again", reserveKey)
		}
		return
	}
	f.add(OK, equal, "")
	if !p.knows(len(again), again...) {
		f.add(Unclear, "a second execution would look the same", countThem)
	}
}

// knows reports whether it can be told from equal answers that so many of them are replays.
func (p *prober) knows(replays int, answers ...answer) bool {
	for _, a := range answers {
		if saysReplayed(a.header) {
			replays--
		}
	}
	return p.config.Effects != nil || p.tells || replays <= 0
}

// alike describes equal responses that prove nothing.
const alike = "the answers are equal, but a second execution would look the same"

// times is how often the work was done when the effects have grown by so much.
func (p *prober) times(grown int64) int64 {
	if p.unit == 0 {
		return 0
	}
	return (grown + p.unit - 1) / p.unit
}

// summary is "201" or "201, 409 ×9".
func summary(answers ...answer) string {
	var order []string
	counts := make(map[string]int)
	for _, a := range answers {
		if counts[a.String()]++; counts[a.String()] == 1 {
			order = append(order, a.String())
		}
	}
	for i, name := range order {
		if counts[name] > 1 {
			order[i] = fmt.Sprintf("%s ×%d", name, counts[name])
		}
	}
	return strings.Join(order, ", ")
}
