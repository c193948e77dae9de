package sealed

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// Mirror is the name of a bucket whose values are sealed, and repeated in a second bucket that shares no page with it.
type Mirror string

// keyPadding makes the second bucket too large for bbolt to store it within the root page.
const keyPadding = "padding"

// mirrorFill is how full the pages become. Keys arrive in order.
const mirrorFill = 0.9

func (m Mirror) buckets() [2][]byte { return [2][]byte{[]byte(m), []byte(m + ".copy")} }

// OpenCopy returns a value of a Mirror, and the transaction that wrote it. Of several copies the latest is current.
func OpenCopy(key, stored []byte) (value []byte, txid uint64, ok bool) {
	value, _ = Open(key, stored)
	if len(value) < 8 {
		return nil, 0, false
	}
	return value[8:], binary.BigEndian.Uint64(value), true
}

// Copy returns the name of the second bucket.
func (m Mirror) Copy() []byte { return m.buckets()[1] }

// Get returns the latest sound copy of a committed value, or nil.
func (m Mirror) Get(root pagewalk.Bucket, key []byte) (value []byte) {
	var latest uint64
	for _, name := range m.buckets() {
		_ = Try(func() { // Read reports it
			b, _ := root.Bucket(name)
			it, _ := b.Get(key, nil)
			if v, txid, ok := OpenCopy(key, it.Value); ok && txid >= latest {
				value, latest = v, txid
			}
		})
	}
	return value
}

// Pending returns a function like Get that includes the writes of a transaction.
func (m Mirror) Pending(tx *bolt.Tx) func(key []byte) []byte {
	var copies []*checked.Bucket
	for _, name := range m.buckets() {
		_ = Try(func() { // Read reports it
			if b := checked.Open(tx, name); b != nil {
				copies = append(copies, b)
			}
		})
	}
	return func(key []byte) (value []byte) {
		var latest uint64
		for _, b := range copies {
			_ = Try(func() { // as above
				if v, txid, ok := OpenCopy(key, b.Get(key)); ok && txid >= latest {
					value, latest = v, txid
				}
			})
		}
		return value
	}
}

// Read returns the latest sound copy of every committed value. problem is not nil if a copy is corrupt, outdated or missing.
// The keys in plain are not part of the mirror.
func (m Mirror) Read(root pagewalk.Bucket, plain ...string) (values map[string][]byte, problem error) {
	type version struct {
		key, value []byte
		txid       uint64
	}
	var copies [2][]version
	for i, name := range m.buckets() {
		copies[i] = make([]version, 0, len(copies[0]))
		problem = cmp.Or(problem, Walk(root, name, func(key, stored []byte) bool {
			value, txid, ok := OpenCopy(key, stored)
			if ok {
				copies[i] = append(copies[i], version{key, value, txid})
			}
			return ok || string(key) == keyPadding || slices.Contains(plain, string(key))
		}))
	}
	all := copies[1]
	if !slices.EqualFunc(copies[0], all, func(a, b version) bool { return a.txid == b.txid && bytes.Equal(a.key, b.key) }) {
		problem = cmp.Or(problem, fmt.Errorf("bucket %s differs from its copy", m))
		all = slices.Concat(copies[:]...)
		slices.SortStableFunc(all, func(a, b version) int { return cmp.Compare(a.txid, b.txid) })
	}
	values = make(map[string][]byte, len(all))
	for _, v := range all {
		values[string(v.key)] = v.value
	}
	return values, problem
}

// Put writes both copies of a value, or removes them if it is nil.
func (m Mirror) Put(tx *bolt.Tx, key, value []byte) error {
	stored := Seal(key, append(binary.BigEndian.AppendUint64(nil, checked.Meta(tx).TxID), value...))
	for _, name := range m.buckets() {
		b, err := checked.Create(tx, name)
		if err != nil {
			return err
		}
		b.Raw.FillPercent = mirrorFill
		if value == nil {
			err = b.Delete(key)
		} else {
			err = b.Put(key, stored)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Pack joins the leaves that have a key with their neighbours, if they are mostly empty. bbolt
// does that only after a deletion, so Pack deletes each copy and puts the same bytes back.
func (m Mirror) Pack(tx *bolt.Tx, key []byte) error {
	for _, name := range m.buckets() {
		b, err := checked.Create(tx, name)
		if err != nil {
			return err
		}
		stored := bytes.Clone(b.Get(key))
		if stored == nil {
			continue
		}
		b.Raw.FillPercent = mirrorFill
		if err := errors.Join(b.Delete(key), b.Put(key, stored)); err != nil {
			return err
		}
	}
	return nil
}

// Reset creates both buckets, or replaces their contents.
func (m Mirror) Reset(tx *bolt.Tx, values map[string][]byte) error {
	if _, err := checked.Empty(tx, m.buckets()[0]); err != nil {
		return err
	}
	second, err := checked.Empty(tx, m.buckets()[1])
	if err != nil {
		return err
	}
	err = second.Put([]byte(keyPadding), make([]byte, tx.DB().Info().PageSize/4))
	for _, key := range slices.Sorted(maps.Keys(values)) {
		err = errors.Join(err, m.Put(tx, []byte(key), values[key]))
	}
	return err
}
