package txn

import (
	"bytes"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// plan checks the transaction against the newest state and stages its writes. It stages nothing unless all of it can be.
func (tx *Tx) plan(b *batch.Batch, writes []batch.BucketWrite) (version uint64, err error) {
	if err := tx.verify(b); err != nil {
		return 0, err
	}
	last, err := tx.concluded(b)
	if err != nil {
		return 0, err
	}
	if err := tx.checkRoom(b); err != nil {
		return 0, err
	}
	for _, key := range tx.sets {
		st, value, err := b.Live([]byte(key))
		if err != nil {
			return 0, err // not after checkRoom, which has looked it up
		}
		switch it := tx.items[key]; {
		case it.value != nil:
			b.Set(st, bytes.Clone(it.value), it.expires, value == nil)
		case st.Value != nil:
			b.Remove(st)
		}
	}
	b.User.Add(writes)
	if last == nil {
		return 0, nil
	}
	b.Set(last, tx.last.value, tx.last.expires, tx.last.over == 0)
	return last.Version, nil
}

// verify returns ErrAgain unless everything is as it was read.
func (tx *Tx) verify(b *batch.Batch) error {
	if len(tx.reads) > 0 {
		if err := tx.m.r.ReadBuckets(func(root pagewalk.Bucket) error { return tx.validate(root, &b.User) }); err != nil {
			return err
		}
	}
	for key, it := range tx.items {
		if !it.checked {
			continue
		}
		_, value, err := b.Live([]byte(key))
		if err != nil {
			return err
		}
		if item.Version(value) != it.base {
			return ErrAgain
		}
	}
	return nil
}

// concluded returns where the last item goes, or nil if there is none.
func (tx *Tx) concluded(b *batch.Batch) (*batch.Staged, error) {
	if tx.last == nil {
		return nil, nil
	}
	st, value, err := b.Live(tx.last.key)
	if err == nil && item.Version(value) != tx.last.over {
		err = ErrRaced
	}
	return st, err
}

// checkRoom refuses new items when a limit is reached.
func (tx *Tx) checkRoom(b *batch.Batch) error {
	added, removed := int64(0), int64(0)
	for _, key := range tx.sets {
		_, value, err := b.Live([]byte(key))
		if err != nil {
			return err
		}
		switch written := tx.items[key].value; {
		case written != nil && value == nil:
			added++
		case written == nil && value != nil:
			removed++
		}
	}
	if tx.last != nil && tx.last.over == 0 {
		added++
	}
	if added == 0 {
		return nil
	}
	return b.Admit(added - removed)
}

func (tx *Tx) userWrites() []batch.BucketWrite {
	var writes []batch.BucketWrite
	for _, name := range tx.order {
		b := tx.buckets[name]
		for key, value := range b.ordered().All() {
			writes = append(writes, batch.BucketWrite{Bucket: name, Key: key, Value: value})
		}
		for _, value := range b.appended {
			writes = append(writes, batch.BucketWrite{Bucket: name, Value: value})
		}
	}
	return writes
}
