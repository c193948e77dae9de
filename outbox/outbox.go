package outbox

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/idembolt/idem"
)

// DefaultBucket is the bucket of events unless WithBucket names another.
const DefaultBucket = "outbox"

// maxBucketBytes leaves room for the names of the buckets beside it.
const maxBucketBytes = 200

// Outbox is a bucket of events in a store's file. Make one with New. It is safe
// for concurrent use.
type Outbox struct {
	store *idem.BoltStore
	name  string

	mu      sync.Mutex
	highest uint64 // number known to have been given
	lastRun string // the last run of a relay of this Outbox that has ended
}

// Option configures an Outbox.
type Option func(*Outbox)

// WithBucket keeps the events in another bucket: 1 to 200 bytes, not beginning
// with "idem.". The buckets name.attempts, name.parked and name.relay belong to it.
func WithBucket(name string) Option { return func(o *Outbox) { o.name = name } }

// New returns the outbox of a store, which stays the caller's to close. It writes
// nothing. Errors match ErrInvalidConfig.
func New(store *idem.BoltStore, opts ...Option) (*Outbox, error) {
	o := &Outbox{store: store, name: DefaultBucket}
	for _, opt := range opts {
		opt(o)
	}
	switch {
	case store == nil:
		return nil, fmt.Errorf("%w: the store is nil", ErrInvalidConfig)
	case o.name == "" || len(o.name) > maxBucketBytes || strings.HasPrefix(o.name, "idem."):
		return nil, fmt.Errorf(`%w: bucket %.40q: 1 to %d bytes that do not begin with "idem."`, ErrInvalidConfig, o.name, maxBucketBytes)
	}
	return o, nil
}

func (o *Outbox) attemptsBucket() string { return o.name + ".attempts" }
func (o *Outbox) parkedBucket() string   { return o.name + ".parked" }
func (o *Outbox) relayBucket() string    { return o.name + ".relay" }

// now is the time events are stamped with.
func (o *Outbox) now() time.Time { return o.store.Now().UTC().Truncate(time.Microsecond) }

// Append adds events to the transaction, which must be one of the outbox's store.
// They are published in this order when it has committed, and are gone if it does
// not. Append reads nothing, so transactions that append do not get in each
// other's way. The events themselves are not changed.
//
// It returns an error that matches ErrInvalidEvent for an event that breaks a
// limit, or for a transaction of another store, with none of the events added, and the
// transaction's errors. The
// transaction's function must return it: a transaction that commits all the same
// commits without its events.
func (o *Outbox) Append(tx *idem.Tx, events ...Event) error {
	if tx == nil || !tx.BelongsTo(o.store) {
		return fmt.Errorf("%w: the transaction is not one of the outbox's store, %s", ErrInvalidEvent, o.store.Path())
	}
	encoded := make([][]byte, len(events))
	now := o.now()
	for i, e := range events {
		e, err := e.Complete(now)
		if err != nil {
			return err
		}
		if encoded[i], err = e.encode(); err != nil {
			return fmt.Errorf("append event %q: %w", e.ID, err)
		}
	}
	for i, enc := range encoded {
		if err := tx.Bucket(o.name).Append(enc); err != nil {
			return fmt.Errorf("append event %d of %d: %w", i+1, len(encoded), err)
		}
	}
	return nil
}

// Inspector is what tools need of an outbox, wherever that is kept. Its methods are those of an Outbox.
type Inspector interface {
	Stats(ctx context.Context) (Stats, error)
	List(ctx context.Context, after uint64, limit int) ([]Entry, error)
	ListParked(ctx context.Context, after Entry, limit int) ([]Entry, error)
	Retry(ctx context.Context, id string) error
	Drop(ctx context.Context, id string) error
	DropWaiting(ctx context.Context, id string, number uint64) error
}

var _ Inspector = (*Outbox)(nil)

// Entry is an event that is not yet published, or of which that is not yet known.
type Entry struct {
	// Number is its place in the order of commits, from 1. Numbers are not given
	// twice; Retry gives an event a new one.
	Number uint64
	// Event is zero if Err is set, but for the ID of a parked one.
	Event Event
	// Attempts is how many failures count towards parking it: see WithMaxAttempts. LastError is
	// the cause of the last failure, counted or not. In a file, a failure that does not count replaces
	// it only if the cause has changed, and an outage is stored with one event of each aggregate type.
	Attempts  int
	LastError string
	// FailingSince is when the first failure of a waiting event was stored, in UTC with microseconds.
	// It is zero if there was none, or if that is unknown.
	FailingSince time.Time
	// ParkedAt is when it was moved out of the way, in UTC with microseconds. It is
	// zero for an event that waits.
	ParkedAt time.Time
	// Err says why the stored bytes are no event, and matches ErrInvalidEvent. The
	// relay parks them.
	Err error

	raw     []byte // if Err is set
	size    int    // in the file
	suspect bool   // a relay that tried it did not get to say how it went
	dropped bool   // the relay has dropped Event during a back-off, and must read it again

	previousError string // of the last uncounted failure in this run, stored or not
}

// List returns up to limit events that are waiting, in order, beginning behind the
// number after; 0 begins at the first. To page, pass the last one's number.
func (o *Outbox) List(ctx context.Context, after uint64, limit int) ([]Entry, error) {
	if limit <= 0 || after == math.MaxUint64 {
		return nil, nil
	}
	entries, _, err := o.read(ctx, interval{after + 1, math.MaxUint64}, limit, math.MaxInt)
	return entries, err
}

// read returns the first entries of an interval, and whether these are all. It
// decodes them outside of the View, which keeps pages of the file from being used
// again.
func (o *Outbox) read(ctx context.Context, s interval, limit, bytes int) (entries []Entry, all bool, err error) {
	var pairs, notes []idem.Pair
	err = o.store.View(ctx, func(tx *idem.Tx) error {
		pairs, notes, all = nil, nil, true // as in Stats
		left := bytes
		for p, err := range s.pairs(tx.Bucket(o.name)) {
			if err != nil {
				return err
			}
			if len(pairs) == limit || left <= 0 {
				all = false
				break
			}
			pairs = append(pairs, p)
			left -= len(p.Value)
		}
		if len(pairs) == 0 {
			return nil
		}
		for p, err := range tx.Bucket(o.attemptsBucket()).Range(pairs[0].Key, pairs[len(pairs)-1].Key) {
			if err != nil {
				return err
			}
			notes = append(notes, p)
		}
		return nil
	})
	if err != nil {
		return nil, false, fmt.Errorf("read outbox %q: %w", o.name, err)
	}
	return decodeEntries(pairs, notes), all, nil
}

func decodeEntries(pairs, notes []idem.Pair) []Entry {
	entries := make([]Entry, 0, len(pairs))
	for _, p := range pairs {
		e := Entry{Number: binary.BigEndian.Uint64(p.Key), size: len(p.Value)}
		if e.Event, e.Err = decodeEvent(p.Key, p.Value); e.Err != nil {
			e.raw = p.Value
		}
		for len(notes) > 0 && string(notes[0].Key) < string(p.Key) {
			notes = notes[1:]
		}
		if len(notes) > 0 && string(notes[0].Key) == string(p.Key) {
			note := decodeNote(notes[0])
			e.Attempts, e.LastError, e.FailingSince, e.suspect = note.Count, note.Error, note.since(), note.Crashed
		}
		entries = append(entries, e)
	}
	return entries
}

// numberBytes is the length of the keys that Append makes.
const numberBytes = 8

func numberKey(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
