package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/storage"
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

// Apply makes the change and returns the version that the key has got by it, or that the removal has. If
// the condition does not hold nothing is written, the error is ErrConflict, and what the key holds is
// returned: nil if nothing.
//
// If ctx ends before anybody has begun to write, nothing is written and its error is returned.
func (db *DB) Apply(ctx context.Context, op Op) (version uint64, current []byte, err error) {
	if err := db.enterWrite(ctx); err != nil {
		return 0, nil, err
	}
	defer db.w.Health.Leave()
	w := &opWrite{op: op, write: write{
		size: len(op.Key) + len(op.Value), relaxed: op.Relaxed && !db.merger.IsShort(), // on a full disk the caller must learn the outcome
		direct: db.bypassesJournal(len(op.Value)) || op.If.kind == damaged, // damage is in the file
	}}
	w.planner = w
	if op.If.kind == damaged {
		err = db.discard(ctx, w)
	} else {
		err = db.write(ctx, &w.write)
	}
	return w.version, w.current, err
}

// Set is the changes of one caller. Those from index Later on are made only if all earlier ones are.
type Set struct {
	Ops   []Op
	Later int
	// More means that the caller will write again, so that a journal pays off sooner.
	More bool
	// Versions has the result of ApplyAll for each change, which is 0 unless it was made.
	Versions []uint64
}

// ApplyAll makes in one commit each change that Apply would make. Relaxed and Damaged do not apply.
// Its errors are those of Apply that concern the commit.
func (db *DB) ApplyAll(ctx context.Context, sets []Set) error {
	if err := db.enterWrite(ctx); err != nil {
		return err
	}
	defer db.w.Health.Leave()
	w := &write{}
	for i := range sets {
		sets[i].Versions, w.more = make([]uint64, len(sets[i].Ops)), w.more || sets[i].More
		for _, op := range sets[i].Ops {
			w.size += len(op.Key) + len(op.Value) + writeOverhead
			w.direct = w.direct || db.bypassesJournal(len(op.Value))
		}
	}
	w.direct = w.direct || int64(w.size) >= db.pipeline.batchBytes()
	w.planner = planFunc(func(b *batch.Batch) error {
		for i := range sets {
			if err := sets[i].plan(b); err != nil {
				return err
			}
		}
		return nil
	})
	return db.write(ctx, w)
}

// plan stages the changes. Apply tells the caller why one was not made, so the only error is a fault,
// which poisons the store.
func (s *Set) plan(b *batch.Batch) error {
	clear(s.Versions)
	for i := range s.Ops {
		if i == s.Later && slices.Contains(s.Versions[:i], 0) {
			break
		}
		var err error
		if s.Versions[i], _, err = s.Ops[i].plan(b); boltfile.IsFault(err) || errors.Is(err, boltfile.ErrUnknown) {
			return err
		}
	}
	return nil
}

// bypassesJournal reports whether values of that size go directly to the file.
func (db *DB) bypassesJournal(size int) bool {
	return int64(size) >= min(format.DirectBytes, db.w.Config.Log.SegmentBytes/4)
}

// opWrite is an Op on its way, and what Apply returns of it.
type opWrite struct {
	write
	op      Op
	version uint64
	current []byte
}

func (w *opWrite) plan(b *batch.Batch) error {
	version, current, err := w.op.plan(b)
	if !w.answered { // the plan may run again after that
		w.version, w.current = version, current
	}
	return err
}

// plan stages the change. What it returns is as for Apply.
func (op *Op) plan(b *batch.Batch) (version uint64, current []byte, err error) {
	st, value, err := b.Live(op.Key)
	if op.If.kind == damaged && !boltfile.IsFault(err) && (errors.Is(err, storage.ErrCorrupt) || errors.Is(err, storage.ErrFormat)) {
		return b.Discard(op.Key).Version, nil, nil
	}
	if err != nil {
		return 0, nil, err
	}
	if !op.If.holds(value) {
		return 0, bytes.Clone(value), storage.ErrConflict
	}
	if op.Value == nil {
		b.Remove(st)
		return st.Version, nil, nil
	}
	if value == nil {
		if err := b.Admit(1); err != nil {
			return 0, nil, err
		}
	}
	b.Set(st, op.Value, op.Expires, value == nil)
	return st.Version, nil, nil
}

// write makes an operation and returns its outcome. On a full disk it removes expired items to make room. The caller has called enterWrite.
func (db *DB) write(ctx context.Context, w *write) error {
	if w.relaxed { // its batch may still use it after the answer
		return db.pipeline.enqueue(ctx, w)
	}
	return db.withSpace(ctx, func() error { return db.pipeline.enqueue(ctx, w) })
}

// writeDirect makes an operation that goes to the file.
func (db *DB) writeDirect(ctx context.Context, size int, plan func(*batch.Batch) error) error {
	if err := db.enterWrite(ctx); err != nil {
		return err
	}
	defer db.w.Health.Leave()
	return db.write(ctx, &write{size: size, direct: true, housekeeping: rules.IsHousekeeping(ctx), planner: planFunc(plan)})
}

// discard applies an Op whose condition is Damaged. It accepts the loss of its key, or all of the loss that the key names.
func (db *DB) discard(ctx context.Context, w *opWrite) error {
	if format.Losses(db.w.Lost()).IsNamed(w.op.Key) {
		return db.w.AcceptLoss(w.op.Key)
	}
	if err := db.write(ctx, &w.write); err != nil { // the tombstone comes first, so that an older item never reappears
		return err
	}
	return db.w.ExceptFromLoss(w.op.Key)
}

// SkipVersions makes all versions that are given from now on higher than above. It refuses a number that no store can have
// reached: the versions after it would run out.
func (db *DB) SkipVersions(ctx context.Context, above uint64) error {
	if above > math.MaxInt64 {
		return fmt.Errorf("%w: no store has given the version %d", storage.ErrInvalidInput, above)
	}
	return db.writeDirect(ctx, 0, func(b *batch.Batch) error { b.SkipVersions(above); return nil })
}

// Merge implements transfer.Store.
func (db *DB) Merge(ctx context.Context, in transfer.Batch) ([]transfer.Found, error) {
	return db.Import(ctx, in, db.Lose)
}

// Lose is writer.Writer.Lose.
func (db *DB) Lose(ctx context.Context, ranges ...format.LostRange) error {
	if err := db.enterWrite(ctx); err != nil {
		return err
	}
	defer db.w.Health.Leave()
	return db.w.Lose(ranges...)
}

// SaveCounts writes the pending counts of a visitor as cheaply as possible. The DB must be writable, and no other call may be in progress.
func (db *DB) SaveCounts() error { return db.pipeline.savePendingCounts() }
