package outbox

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/idembolt/idem"
)

type storedParked struct {
	Event    storedEvent `json:"ev"`
	Number   uint64      `json:"s"`
	Attempts int         `json:"n"`
	Error    string      `json:"e"`
	ParkedAt int64       `json:"pa"`
}

func encodeParked(e *Entry) ([]byte, error) {
	return marshal(parkedKey(e.Event.ID, e.Number), storedParked{e.Event.stored(), e.Number, e.Attempts, e.LastError, e.ParkedAt.UnixMicro()})
}

// decodeParked reads a parked event. Its id and number are those of the key, also if the rest cannot be read: a list goes on
// from there.
func decodeParked(p idem.Pair) Entry {
	e := Entry{Event: Event{ID: string(p.Key)}}
	if end := len(p.Key) - numberBytes; end > 1 && p.Key[end-1] == 0 {
		e.Event.ID, e.Number = string(p.Key[:end-1]), binary.BigEndian.Uint64(p.Key[end:])
	}
	var s storedParked
	err := unmarshal(p.Key, p.Value, &s)
	if err == nil && s.Event.ID != e.Event.ID {
		err = errors.New("it was stored under another id")
	}
	if err != nil {
		e.Err = fmt.Errorf("%w: decode the parked event: %w", ErrInvalidEvent, err)
		return e
	}
	e.Event, e.Attempts, e.LastError, e.ParkedAt = s.Event.event(), s.Attempts, s.Error, time.UnixMicro(s.ParkedAt).UTC()
	return e
}

// parkedKey has the number too: two events may share an id, and neither may be lost for it. An id has no zero byte.
func parkedKey(id string, number uint64) []byte {
	return append(append([]byte(id), 0), numberKey(number)...)
}

// undecodable stands in for bytes that are no event.
func undecodable(e *Entry) Event {
	return Event{
		ID:      "undecodable-" + strconv.FormatUint(e.Number, 10),
		Payload: e.raw[:min(len(e.raw), MaxPayloadBytes)], CreatedAt: time.Unix(0, 0).UTC(),
	}
}

// ListParked returns up to limit parked events in the order of their ids, beginning behind one of them; the zero Entry
// begins at the first. To page, pass the last one.
//
// Bytes that were no event are parked under the id "undecodable-" and their number, as the Payload and cut to a MiB,
// without the other fields. They can be dropped and not retried.
func (o *Outbox) ListParked(ctx context.Context, after Entry, limit int) (entries []Entry, err error) {
	if limit <= 0 {
		return nil, nil
	}
	from := []byte{0}
	if after.Event.ID != "" {
		from = append(parkedKey(after.Event.ID, after.Number), 0)
	}
	var pairs []idem.Pair
	err = o.store.View(ctx, func(tx *idem.Tx) error {
		pairs = nil // as in Stats
		for p, err := range tx.Bucket(o.parkedBucket()).Range(from, nil) {
			if err != nil {
				return err
			}
			if pairs = append(pairs, p); len(pairs) == limit {
				return nil
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the parked events of outbox %q: %w", o.name, err)
	}
	for _, p := range pairs {
		entries = append(entries, decodeParked(p))
	}
	return entries, nil
}

// Retry puts a parked event back, at the end of the outbox and without failed
// attempts: it is published after what was appended before Retry. It returns
// ErrNotParked if there is none of this id, and ErrInvalidEvent if that is none.
// On a full disk it may return ErrFull until the relay has published the events retried before.
func (o *Outbox) Retry(ctx context.Context, id string) error {
	return o.unpark(ctx, "retry", id, func(tx *idem.Tx, p idem.Pair) error {
		parked := decodeParked(p)
		if parked.Err != nil {
			return parked.Err
		}
		return o.Append(tx, parked.Event)
	})
}

// Drop removes a parked event for good. It returns ErrNotParked if there is none
// of this id. It never removes an event that waits: see [Outbox.DropWaiting].
func (o *Outbox) Drop(ctx context.Context, id string) error {
	return o.unpark(ctx, "drop", id, func(*idem.Tx, idem.Pair) error { return nil })
}

func (o *Outbox) unpark(ctx context.Context, op, id string, each func(*idem.Tx, idem.Pair) error) error {
	err := o.maintain(ctx, func(tx *idem.Tx) error {
		if nameFault(id) != "" {
			return ErrNotParked
		}
		bucket := tx.Bucket(o.parkedBucket())
		n := uint64(0)
		for p, err := range bucket.Range(parkedKey(id, 0), parkedKey(id, math.MaxUint64)) {
			if err != nil {
				return err
			}
			if err := errors.Join(bucket.Delete(p.Key), each(tx, p)); err != nil {
				return err
			}
			n++
		}
		if n == 0 {
			return ErrNotParked
		}
		return o.countReturned(tx, n)
	})
	if err != nil {
		return fmt.Errorf("%s %q: %w", op, id, err)
	}
	return nil
}

// countReturned keeps the number of events that have left the parked ones. The
// relay does not write it, so neither has to wait for the other.
func (o *Outbox) countReturned(tx *idem.Tx, n uint64) error {
	relay := tx.Bucket(o.relayBucket())
	before, err := relay.Get(keyReturned)
	if err != nil {
		return err
	}
	return putJSON(relay, keyReturned, boxed[uint64]{unbox[uint64](keyReturned, before) + n})
}
