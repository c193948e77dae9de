package removal

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/platform/proc"
)

// Uses finds the keys that may have been used after a cutoff, although they have not changed. A
// use is a replay, a listing, a rejected call, or the end of the key's period. A key is also in use
// during its back-off. A nil Uses finds none.
type Uses struct {
	cutoff, now time.Time // in store time
	byClock     time.Time // the cutoff for periods, which follow the clock
	inFile      bool      // only a file records replays
	counted     bool      // and it cannot have dropped any
	boot        string    // the current period "boot" of the store's jobs, or "" if unknown

	listings map[string]expiry.Listing // by scope
}

// UsesAfter returns the uses after a cutoff. That and now are store times. info has no ID unless
// the store is a file, and local means that the file is on this machine. Call Read before use.
func UsesAfter(cutoff, now time.Time, info *idem.BoltInfo, local bool) *Uses {
	u := &Uses{cutoff: cutoff, now: now, byClock: time.Now().Add(cutoff.Sub(now)), inFile: info.ID != "", listings: map[string]expiry.Listing{}}
	u.counted = u.inFile && shown.CountsAllKeys(info)
	if id, err := proc.BootID(); err == nil && u.inFile && local {
		u.boot = bootPrefix + id
	}
	return u
}

const bootPrefix = string(period.Boot) + "-"

// Read finds out when jobs have last listed their items. It may be called again.
func (u *Uses) Read(ctx context.Context, s idem.Store) error {
	for rec, err := range s.Scan(ctx, idem.Query{Prefix: kind.EachCommand + "/"}) {
		switch {
		case err == nil:
			u.listings[rec.Key.ID] = expiry.ListingOf(rec.Value)
		case rec.Key == (idem.Key{}):
			return fmt.Errorf("find out when jobs have last listed their items: %w", err)
		default: // it is unreadable, so any item may be listed
			u.listings[rec.Key.ID] = expiry.Listing{Until: expiry.Forever}
		}
	}
	return nil
}

// include reports whether a key counts as used. With assumeUnused, it does not if the only reason
// is that the store may have missed a replay.
func (u *Uses) include(rec *idem.Record, assumeUnused bool) bool {
	if u == nil || !kind.IsKey(rec.BuiltinKind()) || kind.Unlisted(rec.BuiltinKind()) {
		return false
	}
	listed := u.listings[rec.Key.Scope].MayFollow(u.cutoff, rec.OrdinaryExpiry())
	if listed || rec.LastReplayAt.After(u.cutoff) {
		return true
	}
	name, end := periodOf(rec.Key)
	switch {
	case strings.HasPrefix(name, bootPrefix):
		return u.boot == "" || u.boot == name
	case name != "":
		return end.After(u.byClock)
	}
	if waits := !shown.RetryAt(rec, u.now).IsZero(); waits || u.mayHaveRejected(rec) {
		return true
	}
	return rec.State.Finished() && u.mayHaveMissed(rec) && (!assumeUnused || u.renewed(rec))
}

// renewed reports whether a key has the expiry that a use after the cutoff gives it under the
// default retention of jobs and tools. That expiry can be the only record of the use.
func (u *Uses) renewed(rec *idem.Record) bool {
	at := rec.ExpiresAt.Add(-expiry.Lifetime(expiry.JobRetention, true))
	return at.After(u.cutoff) && !at.After(u.now)
}

// mayHaveRejected reports whether the key may have rejected a call for its input after the cutoff.
// Only a completed key of idemctl run records when, to the second.
func (u *Uses) mayHaveRejected(rec *idem.Record) bool {
	if rec.State != idem.Completed || rec.BuiltinKind() != kind.Run {
		return rec.Mismatches > 0
	}
	return rec.Error == note.InputChanged || shown.RejectionsOf(rec).Last.Add(time.Second).After(u.cutoff)
}

// periodOf returns the name of a key's period, or "", and the latest time at which it ends.
func periodOf(key idem.Key) (name string, end time.Time) {
	if !strings.Contains(key.Scope, "@") && !strings.Contains(key.ID, "@") {
		return "", end
	}
	name, end = period.OfKey(key.Scope, key.ID)
	date, _, hasZone := strings.Cut(name, "@")
	if !end.IsZero() || !hasZone {
		return name, end
	}
	_, end = period.Of(period.ID("", date+"@UTC")) // the zone is unknown here, but within a day of UTC
	return name, end.AddDate(0, 0, 1)
}

// mayHaveMissed reports whether the store may have missed a replay after the cutoff, and a sliding
// retention would then have left the key with its present expiry.
func (u *Uses) mayHaveMissed(rec *idem.Record) bool {
	_, due := expiry.Renewal(rec.ExpiresAt, u.cutoff, expiry.JobRetention)
	switch builtin := rec.BuiltinKind(); {
	case u.inFile: // idemctl run saves each replay, but a Go tool can name too many keys for that
		longest := u.now.Add(expiry.Lifetime(expiry.JobRetention, true))
		return !u.counted && builtin == kind.Func && !due && !rec.ExpiresAt.After(longest)
	case builtin == kind.Run || rec.Imported():
		return !due
	}
	// A program chooses its retention, and the record shows neither that nor whether it slides. An
	// outcome expires one lifetime after its last change, until a renewal moves the expiry to an
	// arbitrary microsecond. Then any retention is possible, and so is a use at any time.
	lifetime := rec.ExpiresAt.Sub(rec.UpdatedAt)
	_, due = expiry.Renewal(rec.ExpiresAt, u.cutoff, lifetime/5*4) // the inverse of expiry.Lifetime
	return !due || lifetime%time.Minute != 0
}
