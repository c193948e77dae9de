package main

import (
	"context"

	"github.com/idembolt/idem"
)

// sold counts the items that have left the initial stock of 100 each. Every order takes one.
func (s *shop) sold() (n int64) {
	err := s.store.Update(context.Background(), func(tx *idem.Tx) error {
		n = 0
		for item := range prices() {
			left, err := add(tx.Bucket("stock"), item, 0)
			if err != nil {
				return err
			}
			n += 100 - left
		}
		return nil
	})
	if err != nil {
		panic(err)
	}
	return n
}
