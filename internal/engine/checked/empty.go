package checked

import bolt "go.etcd.io/bbolt"

// Empty discards a top-level bucket, if there is one, and returns an empty one that continues its sequence.
func Empty(tx *bolt.Tx, name []byte) (*bolt.Bucket, error) {
	var sequence uint64
	if old := Open(tx, name); old != nil {
		sequence = old.Raw.Sequence()
		if _, err := Top(tx).Discard(name, nil, nil); err != nil {
			return nil, err
		}
	}
	b, err := tx.CreateBucket(name)
	if err != nil {
		return nil, err
	}
	return b, b.SetSequence(sequence)
}
