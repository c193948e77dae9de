package run

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc32"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/sealed"
)

// Hashes has the ShortHash of each key of a table. They are stored beside its filter, so that a
// service can build a RoutingFilter without reading the items.
type Hashes []uint32

const hashBytes = 4

// ShortHash returns what Hashes has of a key.
func ShortHash(key []byte) uint32 { return shorten(hash(key)) }

func shorten(h uint64) uint32 { return uint32(h) }

// HashesKey returns the key of the table's hashes in FiltersBucket. It follows those of all
// filters, so that the pages of a filter have no hashes.
func (t *Table) HashesKey() []byte { return binary.BigEndian.AppendUint64([]byte("h"), t.ID) }

// stamp ties stored hashes to one table: it is the checksum of the descriptor.
func (t *Table) stamp() []byte { return t.encode()[:crc32.Size] }

// StoredHashes returns nil for a table that an earlier release has written.
func (t *Table) StoredHashes(root pagewalk.Bucket) (Hashes, error) {
	filters, err := root.Bucket(bucketFilters)
	if err != nil {
		return nil, t.corrupt(err)
	}
	it, err := filters.Get(t.HashesKey(), nil)
	if it.Key == nil {
		return nil, t.corrupt(err)
	}
	value, _ := sealed.Open(it.Key, it.Value)
	value, ok := bytes.CutPrefix(value, t.stamp())
	if !ok || len(value) != hashBytes*t.Items {
		return nil, corrupt("the hashes of table %d", t.ID)
	}
	hashes := make(Hashes, t.Items)
	for i := range hashes {
		hashes[i] = binary.BigEndian.Uint32(value[hashBytes*i:])
	}
	return hashes, nil
}

// HashItems computes the hashes from the items. It fails unless it has read every one of them whole.
func (t *Table) HashItems(root pagewalk.Bucket) (hashes Hashes, err error) {
	items := (&Run{Tables: []*Table{t}}).Cursor(root, nil)
	for key, value := items.Next(); item.IsWhole(key, value); key, value = items.Next() {
		hashes = append(hashes, ShortHash(key))
	}
	if len(hashes) != t.Items || items.Err() != nil {
		return nil, cmp.Or(items.Err(), corrupt("the items of table %d", t.ID))
	}
	return hashes, nil
}

// SaveHashes stores the hashes of a table that the file has.
func (t *Table) SaveHashes(tx *bolt.Tx, hashes Hashes) error {
	filters, err := checked.Create(tx, bucketFilters)
	if err != nil {
		return err
	}
	value := append(make([]byte, 0, crc32.Size+hashBytes*len(hashes)), t.stamp()...)
	for _, h := range hashes {
		value = binary.BigEndian.AppendUint32(value, h)
	}
	return filters.Put(t.HashesKey(), sealed.Seal(t.HashesKey(), value))
}

// Exists reports whether a commit has the table.
func (t *Table) Exists(root pagewalk.Bucket) bool { return catalog.Get(root, idKey(t.ID)) != nil }
