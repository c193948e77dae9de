package run

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/onceper"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/core/rules"
)

// errOtherZone ends a try whose period has been taken under the key of another zone.
var errOtherZone error = &rules.Refusal{Err: errors.New("the period has begun in another time zone")}

// progress is how far a period has come under one key.
type progress int

const (
	unused progress = iota
	retryable
	running
	decided // completed, failed permanently, interrupted or unreadable
)

func (r *onceRun) progressOf(rec *idem.Record) progress {
	switch {
	case onceper.Active(r.Store, *rec):
		return running
	case rec.Resume:
		return retryable
	}
	return decided
}

// furthestKey returns the key under which the period has come furthest, in any zone. Among equals,
// it prefers r.Key.
func (r *onceRun) furthestKey(ctx context.Context) (idem.Key, error) {
	key, furthest := r.Key, unused
	for rec, err := range r.scanPeriods(ctx) {
		if err != nil && rec.Key == (idem.Key{}) {
			return r.Key, err
		}
		if !r.flags.oncePer.SamePeriod(r.Key.ID, rec.Key.ID) {
			continue
		}
		if p := r.progressOf(&rec); p > furthest || p == furthest && rec.Key == r.Key {
			key, furthest = rec.Key, p
		}
	}
	return key, nil
}

// adoptKey makes a call without --tz use the key that its period already has.
func (r *onceRun) adoptKey(ctx context.Context) (err error) {
	if r.flags.oncePer.AnyZone() {
		r.Key, err = r.furthestKey(ctx)
	}
	return err
}

// excludeOtherZones returns errOtherZone if another key has come further since adoptKey. It does
// not judge a call that replaces an outcome, whose own claim hides how far its key had come. Two
// claims at the same time are left to excludeOtherPeriods.
func (r *onceRun) excludeOtherZones(ctx context.Context) error {
	if !r.flags.oncePer.AnyZone() || r.ReplacedOutcome {
		return nil
	}
	key, err := r.furthestKey(ctx)
	if err == nil && key != r.Key {
		return errOtherZone
	}
	return err
}

// callInAnyZone is call, which waits until deadline. It follows a call that has overtaken it in
// another zone.
func (r *onceRun) callInAnyZone(ctx context.Context, g *idem.Guard, parts idem.Parts, deadline time.Time) (idem.Result[runner.Result], error) {
	for {
		res, err := r.call(ctx, g, parts, max(0, time.Until(deadline)))
		if !errors.Is(err, errOtherZone) {
			return res, err
		}
		if err := r.adoptKey(ctx); err != nil {
			return res, err
		}
	}
}
