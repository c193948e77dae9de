package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/sealed"
	"github.com/idembolt/idem/internal/engine/storage"
)

// metaMirror holds all entries as one value under keyEntries, so that one checksum also proves which entries are absent.
const metaMirror sealed.Mirror = "idem.meta"

var keyEntries = []byte("idem.entries")

// metadata is the entries of idem.meta by name.
type metadata map[string][]byte

// get returns an entry, or nil if there is none. It remains valid after the transaction.
func (m metadata) get(name []byte) []byte { return m[string(name)] }

// format returns the file format of a result of loadMeta.
func (m metadata) format() int { return int(binary.BigEndian.Uint32(m.get(metaFormat))) }

// loadMeta returns all entries. It returns ErrNotIdem for another application's bbolt file, and ErrFormat for a store of a
// later build.
func loadMeta(root pagewalk.Bucket) (m metadata, err error) {
	stored := metaMirror.Get(root, keyEntries)
	if stored != nil {
		m, err = decodeMeta(stored)
	} else {
		m, err = loadPlainMeta(root)
	}
	switch {
	case err != nil:
		return nil, err
	case len(m.get(metaFormat)) != 4:
		return nil, fmt.Errorf("%w: its format is missing", storage.ErrCorrupt)
	case m.format() < firstFormat || m.format() > fileFormat:
		return nil, fmt.Errorf("%w: the file has format %d, this build supports 1 to %d", storage.ErrFormat, m.format(), fileFormat)
	case stored == nil && m.format() == fileFormat:
		return nil, fmt.Errorf("%w: both copies of its metadata are lost", storage.ErrCorrupt)
	}
	return m, nil
}

// loadPlainMeta reads formats 1 and 2, which store each entry under its name.
func loadPlainMeta(root pagewalk.Bucket) (metadata, error) {
	b, err := root.Bucket(bucketMeta)
	tree, treeErr := root.Bucket(bucketTree)
	switch err = cmp.Or(err, treeErr); {
	case err != nil:
		return nil, err
	case !b.Exists() && !tree.Exists():
		return nil, fmt.Errorf("%w: it is another application's bbolt file", storage.ErrNotIdem)
	case !b.Exists():
		return nil, fmt.Errorf("%w: bucket %s is missing", storage.ErrCorrupt, bucketMeta)
	}
	m := make(metadata)
	return m, b.ForEach(func(name, value []byte) error {
		m[string(name)] = bytes.Clone(value)
		return nil
	})
}

// set changes an entry, or removes it if value is nil.
func (m metadata) set(name, value []byte) { m[string(name)] = value }

// put stores a changed result of loadMeta.
func (m metadata) put(tx *bolt.Tx) error {
	if IsEarlierFormat(m.format()) {
		return m.putPlain(tx)
	}
	return metaMirror.Put(tx, keyEntries, m.encode())
}

// putPlain is put for formats 1 and 2.
func (m metadata) putPlain(tx *bolt.Tx) error {
	b := checked.Open(tx, bucketMeta)
	for name, value := range m {
		if err := putOrDelete(b, []byte(name), value); err != nil {
			return err
		}
	}
	return nil
}

// reset replaces all entries, in the current format. It repeats the format's number where earlier releases look for it.
func (m metadata) reset(tx *bolt.Tx) error {
	m[string(metaFormat)] = binary.BigEndian.AppendUint32(nil, fileFormat)
	if err := metaMirror.Reset(tx, map[string][]byte{string(keyEntries): m.encode()}); err != nil {
		return err
	}
	return tx.Bucket(bucketMeta).Put(metaFormat, m.get(metaFormat))
}

func (m metadata) encode() []byte {
	b := make([]byte, 0, 512)
	for _, name := range slices.Sorted(maps.Keys(m)) {
		if value := m[name]; value != nil {
			b = binary.BigEndian.AppendUint32(append(b, byte(len(name))), uint32(len(value)))
			b = append(append(b, name...), value...)
		}
	}
	return b
}

func decodeMeta(b []byte) (metadata, error) {
	const head = 1 + 4
	m := make(metadata)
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
