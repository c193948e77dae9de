package idem

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/core/rules"
)

type stepAnswer = rules.Answer[*Attempt, *Record]

// stepResult is a stepAnswer in the making.
type stepResult = rules.Answer[*Attempt, Record]

// Advance finishes the attempts whose functions have ended, and begins the next calls. Each result
// is what the step would have returned alone, so a conflict on one key affects no other. The caller
// must pass every attempt that it gets to Run, and then to Advance.
//
// A file stores all outcomes in one commit and all claims in one. If every outcome is a success,
// that is the same commit. Other stores get the outcomes concurrently, and then the claims. Either
// way, no claim is stored before every outcome is, so a crash never interrupts both sets.
//
// After a panic, as in an observer, the outcomes are stored and the claims are withdrawn.
func (door) Advance(ctx context.Context, g *Guard, ended []*Attempt, next []rules.Next[prepared]) (finished, begun []stepAnswer) {
	r := newRound(g, len(ended), len(next))
	defer r.recycle()
	for i, a := range ended {
		r.endings[i].attempt = a
	}
	defer r.cleanUp(ctx)

	if len(next) == 0 || !isBareFile(g.store) || slices.ContainsFunc(ended, (*Attempt).hasFailed) {
		r.finishAlone()
	}
	r.look(ctx, next)
	if slices.ContainsFunc(r.calls, beginning.mayReconcile) { // which can take long
		r.finishAlone()
	}
	r.decide(ctx)
	r.commitTogether(ctx)
	r.writeOutcomes()
	r.writeClaims(ctx)
	r.accept(ctx)
	if r.report() {
		r.withdrawOutdated(ctx)
	}
	r.resumeLosers(ctx)
	return r.handOver()
}

// round is one call of Advance.
type round struct {
	guard   *Guard
	endings []finishing
	calls   []beginning
	records []Record // see commitTogether
}

// rounds saves most of the memory that an item of a batch would allocate.
var rounds = sync.Pool{New: func() any { return new(round) }}

func newRound(g *Guard, endings, calls int) *round {
	r := rounds.Get().(*round)
	r.guard = g
	r.endings, r.calls = slices.Grow(r.endings, endings)[:endings], slices.Grow(r.calls, calls)[:calls]
	return r
}

func (r *round) recycle() {
	clear(r.endings)
	clear(r.calls)
	*r = round{endings: r.endings[:0], calls: r.calls[:0], records: r.records}
	rounds.Put(r)
}

// finishing is an attempt whose outcome a round stores.
type finishing struct {
	attempt           *Attempt
	written, reported bool
	unrecorded        bool // its write has failed
	stepResult             // its Err is that of the store until it is reported
}

// beginning is a call that a round begins.
type beginning struct {
	call
	phase       phase
	isNew       bool // see rules.Next
	prev, claim Record
	sent        time.Time
	stepResult  // before phaseAnswered, it is the result of the latest read or write
}

// phase is how far a beginning has come.
type phase int

const (
	phaseLooking  phase = iota
	phaseAdmitted       // its claim is ready, and it has entered the gate
	phaseWritten        // it has sent its claim
	phaseLost           // another call was faster, and Record is the winner's
	phaseAnswered       // it has an attempt or an answer
)

func (b beginning) mayReconcile() bool { return b.prev.Version != 0 && !ended(&b.prev) }

// finishAlone stores and reports the outcomes before any claim is made.
func (r *round) finishAlone() {
	if len(r.endings) > 1 {
		ctx, cancel := r.guard.recording()
		defer cancel()
		r.commitTogether(ctx)
	}
	r.writeOutcomes()
	r.report()
}

// look reads the record of each call.
func (r *round) look(ctx context.Context, next []rules.Next[prepared]) {
	for i := range r.calls {
		b := &r.calls[i]
		b.call = r.guard.nextCall(ctx, next[i])
		b.isNew = next[i].New && b.policy.OnInterrupted.Kind() != RecoveryReconcile // or a loser would reconcile under the others' claims
	}
	forEach(r.calls, r.guard.onServer, func(b *beginning) {
		if b.Err = ctx.Err(); b.Err == nil && !b.isNew {
			b.prev, b.Err = r.guard.look(ctx, &b.call)
		}
	})
}

// decide answers the calls that their records answer, and then prepares the claims of the others.
// It takes two passes, so that no reconciliation uses up the lease of another claim.
func (r *round) decide(ctx context.Context) {
	g := r.guard
	for b := range r.in(phaseLooking) {
		if b.Err != nil {
			b.fail(ctx, g, b.Err)
		} else if free, err := g.isFree(ctx, &b.call, &b.prev); !free {
			b.answer(ctx, g, nil, b.prev, err)
		}
	}
	for b := range r.in(phaseLooking) {
		if err := g.gate.enter(); err != nil {
			b.fail(ctx, g, err)
			continue
		}
		b.phase = phaseAdmitted
		if err := g.mayClaim(ctx, &b.call); err != nil {
			b.refuse(ctx, g, err)
			continue
		}
		b.sent, b.claim = time.Now(), g.attemptRecord(&b.call, &b.prev)
	}
}

// commitTogether tries to store the outcomes and the claims in one commit of a file. Whatever that
// omits, as after a conflict, is left to its ordinary write.
func (r *round) commitTogether(ctx context.Context) {
	r.records = slices.Grow(r.records, len(r.endings)+len(r.calls))
	records := r.records
	defer func() { clear(records) }()
	var outcomes []*finishing
	for i := range r.endings {
		if e := &r.endings[i]; !e.written && e.attempt.call.commit == nil {
			records, outcomes = append(records, e.attempt.lastWrite()), append(outcomes, e)
		}
	}
	claims := slices.Collect(r.in(phaseAdmitted))
	if len(outcomes)+len(claims) < 2 || !isBareFile(r.guard.store) || len(claims) > 0 && r.hasUnrecorded() {
		return
	}
	for _, b := range claims {
		records = append(records, b.claim)
		records[len(records)-1].Version = b.prev.Version
	}
	err := r.guard.store.(commitSharer).putAll(ctx, records, len(outcomes))
	if errors.Is(err, ErrConflict) || nothingWritten(err) { // a conflict is with a key that a DoTx holds
		return
	}
	for i, e := range outcomes {
		if err == nil && records[i].Version != 0 {
			e.written, e.Record = true, records[i]
			if e.attempt.end.releases() {
				e.Record = e.attempt.end.rec
			}
		}
	}
	for i, b := range claims {
		if stored := &records[len(outcomes)+i]; err != nil || stored.Version != 0 {
			b.phase, b.Record, b.Err = phaseWritten, *stored, err
		}
	}
}

func (r *round) writeOutcomes() {
	unwritten := func(e finishing) bool { return !e.written }
	forEach(r.endings, slices.ContainsFunc(r.endings, unwritten), func(e *finishing) {
		if !e.written {
			e.written, e.Err = true, errAbandoned // unless store returns
			e.Record, e.Err = e.attempt.store(e.attempt.end)
			e.unrecorded = e.Err != nil
		}
	})
}

// hasUnrecorded reports whether an outcome could not be stored.
func (r *round) hasUnrecorded() bool {
	return slices.ContainsFunc(r.endings, func(e finishing) bool { return e.unrecorded })
}

var errAfterUnrecorded = &rules.Refusal{Err: errors.New("the outcome of an earlier attempt was not recorded")}

func (r *round) writeClaims(ctx context.Context) {
	claims := slices.Collect(r.in(phaseAdmitted))
	if r.hasUnrecorded() {
		for _, b := range claims {
			b.refuse(ctx, r.guard, errAfterUnrecorded)
		}
		return
	}
	forEach(claims, true, func(p **beginning) {
		b := *p
		b.phase = phaseWritten
		b.Record, b.Err = r.guard.writeClaim(ctx, &b.prev, &b.claim)
	})
}

// accept starts the attempts of the stored claims.
func (r *round) accept(ctx context.Context) {
	g := r.guard
	for b := range r.in(phaseWritten) {
		a, winner, err := g.accept(ctx, &b.call, &b.prev, &b.claim, b.sent, b.Record, b.Err)
		switch {
		case a != nil:
			b.answer(ctx, g, a, Record{}, nil)
		case err != nil:
			b.refuse(ctx, g, err)
		default:
			b.phase, b.Record = phaseLost, winner
			g.gate.leave()
		}
	}
}

// report emits the events of the outcomes, and reports whether there were any left.
func (r *round) report() (reported bool) {
	for i := range r.endings {
		if e := &r.endings[i]; !e.reported {
			e.report()
			reported = true
		}
	}
	return reported
}

func (e *finishing) report() {
	e.reported = true
	defer e.attempt.close()
	e.Err = e.attempt.settled(e.attempt.end, &e.Record, e.Err)
}

// withdrawOutdated withdraws the claims that may no longer start, after observers have taken their
// time, and perhaps stopped the caller.
func (r *round) withdrawOutdated(ctx context.Context) {
	for b := range r.in(phaseAnswered) {
		if b.Attempt == nil {
			continue
		}
		if err := cmp.Or(r.guard.mayStart(ctx, &b.call), context.Cause(b.Attempt.context())); err != nil {
			b.fail(ctx, r.guard, b.withdraw(ctx, err))
		}
	}
}

// resumeLosers continues each call that has lost a race by itself.
func (r *round) resumeLosers(ctx context.Context) {
	for b := range r.in(phaseLost) {
		rec, err := r.guard.lookAgain(ctx, &b.call, b.Record, nil)
		a, err := r.guard.beginFrom(ctx, &b.call, &rec, err)
		b.answer(ctx, r.guard, a, rec, err)
	}
}

// handOver returns the results, whose attempts then belong to the caller.
func (r *round) handOver() (finished, begun []stepAnswer) {
	answers := make([]stepAnswer, 0, len(r.endings)+len(r.calls))
	for i := range r.endings {
		e := &r.endings[i]
		e.attempt.end.rec = e.Record
		answers = append(answers, stepAnswer{Record: &e.attempt.end.rec, Err: e.Err})
	}
	for i := range r.calls {
		b := &r.calls[i]
		answer := stepAnswer{Attempt: b.Attempt, Err: b.Err}
		if b.Attempt == nil {
			answer.Record = new(b.Record)
		}
		answers, b.Attempt = append(answers, answer), nil
	}
	return answers[:len(r.endings)], answers[len(r.endings):]
}

var errAbandoned = &rules.Refusal{Err: errors.New("a callback of the program did not return")}

// cleanUp leaves no attempt open after a panic. Each part is deferred, because it may panic again.
func (r *round) cleanUp(ctx context.Context) {
	for i := range r.calls {
		defer r.calls[i].abandon(ctx, r.guard)
	}
	for i := range r.endings {
		if e := &r.endings[i]; !e.reported {
			defer e.report()
		}
	}
	r.writeOutcomes()
}

func (b *beginning) abandon(ctx context.Context, g *Guard) {
	switch {
	case b.Attempt != nil:
		_ = b.withdraw(ctx, errAbandoned) // the caller sees the panic
	case b.phase == phaseWritten:
		defer g.gate.leave()
		_ = g.undoPatiently(newUnusedClaim(&b.claim, &b.prev, true, errAbandoned)) // likewise
	case b.phase == phaseAdmitted:
		g.gate.leave()
	}
}

// withdraw ends the attempt of b, whose function has not run, and returns the call's error.
func (b *beginning) withdraw(ctx context.Context, cause error) error {
	a := b.Attempt
	b.Attempt = nil
	defer a.close()
	_, _ = a.stop() // a lost lease leaves nothing to withdraw
	err := a.guard.undo(ctx, &b.call, newUnusedClaim(&a.rec, cmp.Or(a.previous, &Record{}), true, cause))
	a.endTrace(a.call.event(EventReleased, &a.rec, cause))
	return err
}

// answer ends b with the results of begin.
func (b *beginning) answer(ctx context.Context, g *Guard, a *Attempt, rec Record, err error) {
	b.phase, b.stepResult = phaseAnswered, stepResult{Attempt: a}
	if a == nil {
		res, err := answer[struct{}](ctx, g, &b.call, rec, err)
		b.Record, b.Err = res.Record, err
	}
}

// fail ends b with an error that is not about its record.
func (b *beginning) fail(ctx context.Context, g *Guard, err error) {
	b.phase = phaseAnswered
	b.stepResult = stepResult{Err: g.claimError(ctx, &b.call, err)}
}

// refuse is fail for a call that has entered the gate.
func (b *beginning) refuse(ctx context.Context, g *Guard, err error) {
	g.gate.leave()
	b.fail(ctx, g, err)
}

// in yields the calls that are in a phase.
func (r *round) in(p phase) func(yield func(*beginning) bool) {
	return func(yield func(*beginning) bool) {
		for i := range r.calls {
			if r.calls[i].phase == p && !yield(&r.calls[i]) {
				return
			}
		}
	}
}

// maxConcurrent bounds the requests that one round has in flight.
const maxConcurrent = 128

// forEach calls f with each element. A single one stays in the caller's goroutine.
func forEach[E any](list []E, concurrently bool, f func(*E)) {
	every := func(first, step int) {
		for i := first; i < len(list); i += step {
			f(&list[i])
		}
	}
	n := min(len(list), maxConcurrent)
	if n < 2 || !concurrently {
		every(0, 1)
		return
	}
	var running sync.WaitGroup
	for first := range n {
		running.Go(func() { every(first, n) })
	}
	running.Wait()
}
