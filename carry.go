package idem

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine"
)

// This file lets the claim of one call carry the success of the call before it, so that a worker
// of a batch makes one sync for each item. See rules.Call.Defer.
//
// The two records are one operation of the engine, so a crash leaves both or neither, and a worker
// never has two unfinished keys. If that operation fails, each record takes its ordinary path.

// success is the unwritten outcome of an attempt, which stays admitted by the gate until it is written.
type success struct {
	attempt *Attempt // nil once the outcome has been reported
	end     attemptEnd
}

// deferSuccess hands the outcome to the call's worker, if there is one and the store can carry it.
func (a *Attempt) deferSuccess(end *attemptEnd) bool {
	if a.rules.deferTo == nil || !isBareFile(a.guard.store) || a.guard.gate.enter() != nil {
		return false
	}
	a.rules.deferTo(&success{a, *end})
	return true
}

// Flush implements rules.Success.
func (s *success) Flush() {
	if s.attempt != nil {
		s.report(s.attempt.settle(&s.end.rec, false))
	}
}

// report delivers what Do would have returned if it had written the outcome.
func (s *success) report(stored Record, storeErr error) {
	a := s.attempt
	s.attempt = nil
	err := func() error {
		defer a.guard.gate.leave()
		return a.settled(&s.end, &stored, storeErr, nil)
	}()
	a.rules.recorded(stored, err)
}

// carried returns the success that the call has yet to write, or nil.
func (c *call) carried() *success {
	if s, ok := c.rules.Carry.(*success); ok && s.attempt != nil {
		return s
	}
	return nil
}

// lookCarrying is look for a call that may carry a success. An unfinished record can make the call
// wait or reconcile, so the success is written first.
func (g *Guard) lookCarrying(ctx context.Context, c *call) (Record, error) {
	rec, err := g.look(ctx, c)
	if s := c.carried(); s != nil && rec.Version != 0 && !ended(&rec) {
		s.Flush()
		return g.look(ctx, c)
	}
	return rec, err
}

// writeClaimCarrying is writeClaim for a call that may carry a success. If it writes the success
// but leaves no claim, it reports a conflict with prev, so that the call starts over.
func (g *Guard) writeClaimCarrying(ctx context.Context, c *call, prev, claim *Record) (Record, error) {
	s := c.carried()
	if s == nil {
		return g.writeClaim(ctx, prev, claim)
	}
	pair := [2]Record{s.end.rec, *claim}
	pair[1].Version = prev.Version
	pair, err := g.store.(pairWriter).putPair(ctx, pair)
	if errors.Is(err, ErrConflict) || nothingWritten(err) {
		s.Flush()
		return *prev, ErrConflict
	}
	if err != nil {
		return Record{}, err
	}
	stands, err := g.reportUnderClaim(s, pair[0], newUnusedClaim(claim, prev, true, errSlowReport), c.policy.Lease)
	if !stands {
		return *prev, cmp.Or(err, ErrConflict)
	}
	return pair[1], nil
}

// longestReport is how long an unused claim waits for the report of the success that it carried.
const longestReport = time.Second

var errSlowReport = errors.New("reporting the previous item took too long")

// reportUnderClaim reports a success, which runs the program's callbacks. It withdraws the claim if
// they panic or are slow, because nothing renews its lease, and others would find it interrupted.
func (g *Guard) reportUnderClaim(s *success, stored Record, u unusedClaim, lease time.Duration) (stands bool, err error) {
	withdraw := sync.OnceValue(func() error { return g.undoPatiently(u) })
	timer := time.AfterFunc(min(longestReport, lease/3), func() { _ = withdraw() }) // its error is read below
	defer func() {
		if stands = timer.Stop() && stands; !stands && withdraw() != nil {
			err = &rules.Stranded{Cause: u.cause, Undo: withdraw()}
		}
	}()
	s.report(stored, nil)
	return true, nil
}

// pairWriter is a file store. A type that embeds one may override its writes, so isBareFile must hold too.
type pairWriter interface {
	// putPair stores both records or neither. The Version of each is the one that it replaces, or 0
	// for a new key. It returns them with their new versions.
	putPair(context.Context, [2]Record) ([2]Record, error)
}

func (s *BoltStore) putPair(ctx context.Context, pair [2]Record) ([2]Record, error) {
	var ops opList
	for i := range pair {
		condition := engine.Absent()
		if pair[i].Version != 0 {
			condition = engine.At(pair[i].Version)
		}
		if _, err := s.put(ctx, &ops, &pair[i], condition, false); err != nil {
			return pair, err
		}
	}
	versions, err := s.db.ApplyPair(ctx, [2]engine.Op(ops))
	pair[0].Version, pair[1].Version = versions[0], versions[1]
	return pair, s.err(err)
}

// opList is an applier that only collects the operations.
type opList []engine.Op

// Apply appends op to the list, and writes nothing.
func (l *opList) Apply(_ context.Context, op engine.Op) (uint64, []byte, error) {
	*l = append(*l, op)
	return 0, nil, nil
}

func (t *TransientStore) putPair(ctx context.Context, pair [2]Record) ([2]Record, error) {
	datedBy := t.last.Load()
	err := t.call(ctx, access{}, func(s *BoltStore) (err error) {
		for i := range pair {
			if err := t.prepare(s, datedBy, &pair[i]); err != nil {
				return err
			}
		}
		pair, err = s.putPair(ctx, pair)
		return err
	})
	return pair, err
}
