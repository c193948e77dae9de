package format

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/sealed"
	"github.com/idembolt/idem/internal/engine/storage"
)

// Identity is the metadata of a file that never changes.
type Identity struct {
	ID      [16]byte
	Secret  []byte
	Created time.Time
}

// CreateBuckets fills a new file.
func CreateBuckets(tx *bolt.Tx, now time.Time, secret []byte) error {
	for _, name := range [][]byte{BucketTree, BucketExpiry, BucketCounts, BucketHours, BucketCensus} {
		if _, err := tx.CreateBucket(name); err != nil {
			return err
		}
	}
	random := make([]byte, 48)
	rand.Read(random)
	if secret != nil {
		copy(random[16:], secret)
	}
	return Meta{
		string(MetaID):      random[:16],
		string(MetaSecret):  random[16:],
		string(MetaCreated): binary.BigEndian.AppendUint64(nil, uint64(clock.Micros(now))),
		string(MetaState):   State{Time: clock.State{Now: now}}.Encode(),
	}.reset(tx)
}

// ReadMeta returns the identity and the state. Errors are as for LoadMeta.
func ReadMeta(root pagewalk.Bucket) (Identity, State, error) {
	bad := func(what string) (Identity, State, error) {
		return Identity{}, State{}, fmt.Errorf("%w: %s", storage.ErrCorrupt, what)
	}
	meta, err := LoadMeta(root)
	if err != nil {
		return Identity{}, State{}, err
	}
	for _, name := range [][]byte{BucketTree, BucketExpiry} {
		if _, err := ReadTree(root, nil).Bucket(name); err != nil {
			return Identity{}, State{}, err
		}
	}
	id, secret, created := meta.Get(MetaID), meta.Get(MetaSecret), meta.Get(MetaCreated)
	if len(id) != 16 || len(secret) != 32 || len(created) != 8 {
		return bad("its identity is missing")
	}
	about := Identity{ID: [16]byte(id), Secret: secret, Created: clock.FromMicros(int64(binary.BigEndian.Uint64(created)))}
	s, err := DecodeState(meta.Get(MetaState))
	return about, s, err
}

// Origin is where a snapshot is from. The first commit of whoever opens the snapshot removes it: the file is a store like
// others then.
type Origin struct {
	ID [16]byte
	At time.Time
}

// Encode returns the stored form.
func (o Origin) Encode() []byte {
	return binary.BigEndian.AppendUint64(o.ID[:], uint64(clock.Micros(o.At)))
}

// DecodeOrigin reports false for what Encode has not made.
func DecodeOrigin(b []byte) (o Origin, ok bool) {
	if len(b) != 24 {
		return Origin{}, false
	}
	return Origin{[16]byte(b), clock.FromMicros(int64(binary.BigEndian.Uint64(b[16:])))}, true
}

// MetaMirror holds all entries as one value under KeyEntries, so that one checksum also proves which entries are absent.
const MetaMirror sealed.Mirror = "idem.meta"

// KeyEntries is the key of all entries in MetaMirror.
var KeyEntries = []byte("idem.entries")

// Meta is the entries of idem.meta by name.
type Meta map[string][]byte

// Get returns an entry, or nil if there is none. It remains valid after the transaction.
func (m Meta) Get(name []byte) []byte { return m[string(name)] }

// Format returns the file format of a result of LoadMeta. Journaled counts as Current.
func (m Meta) Format() int {
	if m.isJournaled() {
		return Current
	}
	return int(binary.BigEndian.Uint32(m.Get(MetaFormat)))
}

// LoadMeta returns all entries. It returns ErrNotIdem for another application's bbolt file, and ErrFormat for a store of a
// later build.
func LoadMeta(root pagewalk.Bucket) (m Meta, err error) {
	stored := MetaMirror.Get(root, KeyEntries)
	if stored != nil {
		m, err = DecodeMeta(stored)
	} else {
		m, err = loadPlainMeta(root)
	}
	switch {
	case err != nil:
		return nil, err
	case len(m.Get(MetaFormat)) != 4:
		return nil, fmt.Errorf("%w: its format is missing", storage.ErrCorrupt)
	case m.Format() < First || m.Format() > Current:
		return nil, fmt.Errorf("%w: the file has format %d, this build supports 1 to %d", storage.ErrFormat, m.Format(), Journaled)
	case stored == nil && m.Format() == Current:
		return nil, fmt.Errorf("%w: both copies of its metadata are lost", storage.ErrCorrupt)
	}
	return m, nil
}

// loadPlainMeta reads formats 1 and 2, which store each entry under its name.
func loadPlainMeta(root pagewalk.Bucket) (Meta, error) {
	b, err := root.Bucket(BucketMeta)
	tree, treeErr := root.Bucket(BucketTree)
	switch err = cmp.Or(err, treeErr); {
	case err != nil:
		return nil, err
	case !b.Exists() && !tree.Exists():
		return nil, fmt.Errorf("%w: it is another application's bbolt file", storage.ErrNotIdem)
	case !b.Exists():
		return nil, fmt.Errorf("%w: bucket %s is missing", storage.ErrCorrupt, BucketMeta)
	}
	m := make(Meta)
	return m, b.ForEach(func(name, value []byte) error {
		m[string(name)] = bytes.Clone(value)
		return nil
	})
}

// Set changes an entry, or removes it if value is nil.
func (m Meta) Set(name, value []byte) { m[string(name)] = value }

// Put stores a changed result of LoadMeta.
func (m Meta) Put(tx *bolt.Tx) error {
	if IsEarlier(m.Format()) {
		return m.putPlain(tx)
	}
	return MetaMirror.Put(tx, KeyEntries, m.Encode())
}

// putPlain is Put for formats 1 and 2.
func (m Meta) putPlain(tx *bolt.Tx) error {
	b := checked.Open(tx, BucketMeta)
	for name, value := range m {
		if err := putOrDelete(b, []byte(name), value); err != nil {
			return err
		}
	}
	return nil
}

// reset replaces all entries, in the current format. It repeats the format's number where earlier releases look for it.
func (m Meta) reset(tx *bolt.Tx) error {
	if !m.isJournaled() {
		m.Set(MetaFormat, encodeFormat(Current))
	}
	if err := MetaMirror.Reset(tx, map[string][]byte{string(KeyEntries): m.Encode()}); err != nil {
		return err
	}
	return tx.Bucket(BucketMeta).Put(MetaFormat, encodeFormat(Current))
}

// Encode returns the stored form.
func (m Meta) Encode() []byte {
	b := make([]byte, 0, 512)
	for _, name := range slices.Sorted(maps.Keys(m)) {
		if value := m[name]; value != nil {
			b = binary.BigEndian.AppendUint32(append(b, byte(len(name))), uint32(len(value)))
			b = append(append(b, name...), value...)
		}
	}
	return b
}

// DecodeMeta reverses Meta.Encode.
func DecodeMeta(b []byte) (Meta, error) {
	const head = 1 + 4
	m := make(Meta)
	for b = bytes.Clone(b); len(b) > 0; {
		if len(b) < head || head+int64(b[0])+int64(binary.BigEndian.Uint32(b[1:])) > int64(len(b)) {
			return nil, fmt.Errorf("%w: its metadata is truncated", storage.ErrCorrupt)
		}
		start := head + int(b[0])
		end := start + int(binary.BigEndian.Uint32(b[1:]))
		m[string(b[head:start])], b = b[start:end:end], b[end:]
	}
	return m, nil
}
