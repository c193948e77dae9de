package checked

import (
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// Bucket is a bbolt bucket, including the transaction's own writes. Methods without an error result panic with a
// pagewalk.Problem, which boltfile.Guard returns as an ordinary error.
type Bucket struct {
	// Raw is the unverified bucket.
	Raw *bolt.Bucket
	// Committed is the bucket as the transaction found it.
	Committed pagewalk.Bucket
	// Trust, unless nil, must accept the neighbours of an absent key; see pagewalk.Bucket.Get.
	Trust func(pagewalk.Item) bool
	// Load, unless nil, counts the leaves that Put and Delete change.
	Load *Load

	verified pagewalk.Verified
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// Top returns the bucket that contains the top-level buckets.
func Top(tx *bolt.Tx) *Bucket { return &Bucket{Raw: tx.Cursor().Bucket(), Committed: Root(tx)} }

// Open returns a top-level bucket, or nil if there is none.
func Open(tx *bolt.Tx, name []byte) *Bucket { return Top(tx).Bucket(name) }

// Create returns a top-level bucket, which it creates if necessary.
func Create(tx *bolt.Tx, name []byte) (*Bucket, error) { return Top(tx).CreateBucketIfNotExists(name) }

// Bucket returns a nested bucket, or nil if there is none.
func (b *Bucket) Bucket(name []byte) *Bucket {
	if b.Raw.Writable() {
		must(b.verified.Path(b.Committed, name))
	}
	committed, err := b.Committed.Bucket(name)
	must(err)
	raw := b.Raw.Bucket(name)
	if raw == nil {
		return nil
	}
	if uint64(raw.Root()) != committed.Page() { // the transaction has replaced it
		committed = pagewalk.Bucket{}
	}
	return &Bucket{Raw: raw, Committed: committed}
}

// CreateBucketIfNotExists returns a nested bucket, which it creates if necessary.
func (b *Bucket) CreateBucketIfNotExists(name []byte) (*Bucket, error) {
	if nested := b.Bucket(name); nested != nil {
		return nested, nil
	}
	raw, err := b.Raw.CreateBucket(name)
	return &Bucket{Raw: raw}, err
}

// Get returns the value of a key, or nil.
func (b *Bucket) Get(key []byte) []byte {
	must(b.verified.Path(b.Committed, key))
	return b.Raw.Get(key)
}

// VerifyPlace verifies the pages that lead to a key and, if it is absent, that Trust accepts its neighbours.
func (b *Bucket) VerifyPlace(key []byte) error { return b.verified.Insert(b.Committed, key, b.Trust) }

// Put sets the value of a key.
func (b *Bucket) Put(key, value []byte) error {
	if err := b.VerifyPlace(key); err != nil {
		return err
	}
	b.Load.add(b, key, value)
	return b.Raw.Put(key, value)
}

// Delete removes a key.
func (b *Bucket) Delete(key []byte) error {
	if err := b.verified.Around(b.Committed, key); err != nil {
		return err
	}
	b.Load.add(b, key, nil)
	return b.Raw.Delete(key)
}

// NextSequence increments the bucket's sequence number and returns it.
func (b *Bucket) NextSequence() (uint64, error) {
	if err := b.verified.Root(b.Committed); err != nil {
		return 0, err
	}
	return b.Raw.NextSequence()
}

// ForEach calls fn for every key in order, until it fails.
func (b *Bucket) ForEach(fn func(key, value []byte) error) error {
	if err := b.Committed.Verify(); err != nil {
		return err
	}
	return b.Raw.ForEach(fn)
}

// Seek returns the first key that is not before from, or nil. A loop that deletes must continue from
// the deleted key: bbolt keeps emptied leaves until the commit, so starting again takes quadratic time.
func (b *Bucket) Seek(from []byte) []byte {
	must(b.verified.Around(b.Committed, from))
	key, _ := b.Raw.Cursor().Seek(from)
	return key
}

// RaiseSequence sets the bucket's sequence number unless it is already higher.
func (b *Bucket) RaiseSequence(n uint64) error {
	if err := b.verified.Root(b.Committed); err != nil {
		return err
	}
	return b.Raw.SetSequence(max(n, b.Raw.Sequence()))
}
