package engine

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/housekeeping"
)

// Op is one change of one key.
type Op struct {
	Key []byte
	// Value is what the key is to hold. It begins with room for an item.Head, which the engine fills
	// in, and belongs to the engine from then on. Nil removes what the key holds.
	Value   []byte
	Expires time.Time // when the value stops counting
	If      Condition
	// Relaxed lets Apply return when the change is checked and accepted. It is durable a few
	// milliseconds later, and visible not before.
	Relaxed bool
}

// Condition is what must hold of a key for an Op to be made.
type Condition struct {
	kind    conditionKind
	version uint64
}

type conditionKind int

const (
	absent conditionKind = iota
	at
	damaged
)

// Absent: the key holds nothing, or something that has expired.
func Absent() Condition { return Condition{kind: absent} }

// At: the key holds this version, which has not expired.
func At(version uint64) Condition { return Condition{kind: at, version: version} }

// Damaged: what the key holds cannot be read, since it is not what was stored or not known.
func Damaged() Condition { return Condition{kind: damaged} }

// holds reports whether a key that holds the value meets the condition.
func (c Condition) holds(value []byte) bool {
	switch c.kind {
	case absent:
		return value == nil
	case at:
		return value != nil && item.Version(value) == c.version
	}
	return false // what is damaged has no value to ask about
}

// write is an operation on its way through the queue.
type write struct {
	// plan checks the operation against the newest state, which includes the earlier operations of
	// the same batch, and stages what it changes. It may run again, in another batch.
	plan    func(b *batch) error
	size    int  // of the keys and values that it writes, at most
	direct  bool // it goes to the file, with everything else that does
	relaxed bool

	err error // the outcome
}

// Apply makes the change and returns the version that the key has got by it, or that the removal has. If
// the condition does not hold nothing is written, the error is ErrConflict, and what the key holds is
// returned: nil if nothing.
//
// If ctx ends before anybody has begun to write, nothing is written and its error is returned.
func (db *DB) Apply(ctx context.Context, op Op) (version uint64, current []byte, err error) {
	if db.postpones(ctx) {
		return 0, nil, housekeeping.ErrPostponed
	}
	w := &opWrite{op: op, write: write{
		size: len(op.Key) + len(op.Value), relaxed: op.Relaxed && !db.isShort(), // on a full disk the caller must learn the outcome
		direct: int64(len(op.Value)) >= min(format.DirectBytes, db.config.SegmentBytes/4) || op.If.kind == damaged, // damage is in the file
	}}
	w.plan = w.planOp
	if op.If.kind == damaged {
		err = db.discard(ctx, w)
	} else {
		err = db.write(ctx, &w.write)
	}
	return w.version, w.current, err
}

// opWrite is an Op on its way, and what Apply returns of it.
type opWrite struct {
	write
	op       Op
	version  uint64
	current  []byte
	answered bool
}

func (w *opWrite) planOp(b *batch) error {
	version, current, err := w.op.plan(b)
	if !w.answered {
		w.version, w.current = version, current
	}
	w.answered = w.relaxed // its caller goes on, even if the plan runs again
	return err
}

// plan stages the change. What it returns is as for Apply.
func (op *Op) plan(b *batch) (version uint64, current []byte, err error) {
	st, value, err := b.live(op.Key)
	if op.If.kind == damaged && !boltfile.IsFault(err) && (errors.Is(err, storage.ErrCorrupt) || errors.Is(err, storage.ErrFormat)) {
		return b.discard(op.Key).version, nil, nil
	}
	if err != nil {
		return 0, nil, err
	}
	if !op.If.holds(value) {
		return 0, bytes.Clone(value), storage.ErrConflict
	}
	if op.Value == nil {
		b.remove(st)
		return st.version, nil, nil
	}
	if value == nil {
		if err := b.full(1); err != nil {
			return 0, nil, err
		}
	}
	b.set(st, op.Value, op.Expires, value == nil)
	return st.version, nil, nil
}

// write makes an operation and returns its outcome. On a full disk it removes expired items to make room.
func (db *DB) write(ctx context.Context, w *write) error {
	if err := db.enter(ctx); err != nil {
		return err
	}
	defer db.calls.leave()
	if w.relaxed { // its batch may still use it after the answer
		return db.enqueue(ctx, w)
	}
	return db.withSpace(ctx, func() error { return db.enqueue(ctx, w) })
}

// enqueue queues an operation and returns its outcome. The caller has called enter.
func (db *DB) enqueue(ctx context.Context, w *write) error {
	if db.config.ReadOnly {
		return storage.ErrReadOnly
	}
	if err := db.queue.Do(ctx, w); err != nil {
		return err
	}
	return w.err
}
