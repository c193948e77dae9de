package outbox

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/idembolt/idem"
)

// Keys of the relay's bucket.
var (
	keyRun      = []byte("run")      // a relay runs, or has died
	keyInFlight = []byte("inflight") // what a careful relay is publishing
	keyState    = []byte("state")
	keyReturned = []byte("returned")
)

// Stats is what is in an outbox, and what has become of events since it was first
// used.
type Stats struct {
	// Depth is the number of events that wait, those in flight included.
	Depth uint64
	// Oldest is when the first of them was created, and Lag its age. Both are zero
	// if there is none.
	Oldest time.Time
	Lag    time.Duration
	// LastError is why events wait, and FailingSince since when. They are those of the first waiting
	// [Entry] that has an error, and zero if none has.
	LastError    string
	FailingSince time.Time
	// Parked is the number of events that are parked now.
	Parked uint64
	// Published counts events, Failed attempts, except those marked Unavailable. A file gets these
	// counts with the relay's next commit, so the last ones before a crash may be missing. What is
	// published again counts once.
	Published, Failed uint64
}

// relayState is kept with every commit of a relay, and by DropWaiting.
type relayState struct {
	Last      uint64 `json:"l"` // the highest number seen
	Removed   uint64 `json:"r"` // events that were published, parked or dropped while they waited
	Published uint64 `json:"p"`
	Failed    uint64 `json:"f"`
	Parked    uint64 `json:"k"`
	Dropped   uint64 `json:"d,omitempty"` // while they waited
	// Unnumbered means that Last and Removed were lost while the outbox was empty. The next event's number restores them.
	Unnumbered bool `json:"u,omitempty"`
}

// Stats reads them. Its cost does not depend on the number of events.
func (o *Outbox) Stats(ctx context.Context) (Stats, error) {
	var s Stats
	err := o.store.View(ctx, func(tx *idem.Tx) error {
		s = Stats{} // the view of a file that another process holds may run again
		state, err := o.state(tx)
		if err != nil {
			return err
		}
		returned, err := tx.Bucket(o.relayBucket()).Get(keyReturned)
		if err != nil {
			return err
		}
		s.Published, s.Failed = state.Published, state.Failed
		s.Parked = state.Parked - min(state.Parked, unbox[uint64](keyReturned, returned))
		highest, err := o.findHighest(tx, state.Last)
		if err != nil {
			return err
		}
		if !state.Unnumbered {
			s.Depth = highest - min(highest, state.Removed)
		}
		if err := o.firstCause(tx, &s); err != nil {
			return err
		}
		return o.oldest(tx, &s)
	})
	if err != nil {
		return Stats{}, fmt.Errorf("stats of outbox %q: %w", o.name, err)
	}
	return s, nil
}

// Names returns the buckets of a store that are outboxes, in order: those that a relay has worked on, and those that
// begin with an event.
func Names(ctx context.Context, store *idem.BoltStore) (names []string, err error) {
	buckets, err := store.Buckets(ctx)
	if err != nil {
		return nil, err
	}
	err = store.View(ctx, func(tx *idem.Tx) error {
		names = nil // as in Stats
		for _, name := range buckets {
			o := &Outbox{store: store, name: name}
			if used, err := o.isUsed(tx); err != nil {
				return err
			} else if used {
				names = append(names, name)
			}
		}
		return nil
	})
	return names, err
}

func (o *Outbox) isUsed(tx *idem.Tx) (bool, error) {
	if len(o.name) > maxBucketBytes {
		return false, nil
	}
	enc, err := tx.Bucket(o.relayBucket()).Get(keyState)
	if err != nil {
		return false, err
	}
	var state relayState
	if unmarshal(keyState, enc, &state) == nil && (state.Last > 0 || state.Parked > 0) { // else somebody else has a bucket of this name
		return true, nil
	}
	for p, err := range tx.Bucket(o.name).Range(nil, nil) {
		if err != nil {
			return false, err
		}
		_, err = decodeEvent(p.Key, p.Value)
		return err == nil && len(p.Key) == numberBytes, nil
	}
	return false, nil
}

func (o *Outbox) state(tx *idem.Tx) (state relayState, err error) {
	enc, err := tx.Bucket(o.relayBucket()).Get(keyState)
	if err != nil || enc == nil {
		return state, err
	}
	if unmarshal(keyState, enc, &state) != nil || state.Unnumbered {
		return o.recount(tx)
	}
	return state, nil
}

// recount replaces a corrupt state with one that gives the right Depth and Parked. Published and Failed restart at zero.
func (o *Outbox) recount(tx *idem.Tx) (state relayState, err error) {
	waiting := uint64(0)
	for p, err := range (interval{0, math.MaxUint64}).pairs(tx.Bucket(o.name)) {
		if err != nil {
			return state, err
		}
		state.Last = binary.BigEndian.Uint64(p.Key)
		waiting++
	}
	state.Removed, state.Unnumbered = state.Last-waiting, waiting == 0
	for _, err := range tx.Bucket(o.parkedBucket()).Range(nil, nil) {
		if err != nil {
			return state, err
		}
		state.Parked++
	}
	returned, err := tx.Bucket(o.relayBucket()).Get(keyReturned)
	state.Parked += unbox[uint64](keyReturned, returned)
	return state, err
}

func (o *Outbox) oldest(tx *idem.Tx, s *Stats) error {
	for p, err := range (interval{0, math.MaxUint64}).pairs(tx.Bucket(o.name)) {
		if err != nil {
			return err
		}
		if e, err := decodeEvent(p.Key, p.Value); err == nil {
			s.Oldest = e.CreatedAt
			s.Lag = max(0, o.now().Sub(e.CreatedAt))
		}
		return nil
	}
	return nil
}

// findHighest returns the highest number that was given. Every number is an event
// that waits or was removed, so this is all that is needed to know how many wait.
// A bucket is read forwards only: the end is found by doubling the step from what
// is known, and then halving it.
func (o *Outbox) findHighest(tx *idem.Tx, known uint64) (uint64, error) {
	o.mu.Lock()
	known = max(known, o.highest)
	o.mu.Unlock()
	step := uint64(1)
	for up := true; step > 0; {
		if known > math.MaxUint64-step {
			break
		}
		found, err := o.firstFrom(tx, known+step)
		if err != nil {
			return 0, err
		}
		switch {
		case found > 0:
			known = found
			if up {
				step *= 2
			}
		default:
			up = false
			step /= 2
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.highest = max(o.highest, known)
	return known, nil
}

// firstFrom returns the first number from one on, or 0.
func (o *Outbox) firstFrom(tx *idem.Tx, from uint64) (uint64, error) {
	for p, err := range (interval{from, math.MaxUint64}).pairs(tx.Bucket(o.name)) {
		if err != nil {
			return 0, err
		}
		return binary.BigEndian.Uint64(p.Key), nil
	}
	return 0, nil
}
