// This program stores one key, or reads it.
package main

import (
	"fmt"
	"log"

	bolt "go.etcd.io/bbolt"
)

func main() {
	db, err := bolt.Open("bbolt.db", 0o600, nil)
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	jobs, key, result := []byte("jobs"), []byte("1"), ""
	err = db.View(func(tx *bolt.Tx) error {
		if b := tx.Bucket(jobs); b != nil {
			result = string(b.Get(key))
		}
		return nil
	})
	if err == nil && result == "" {
		result = "done"
		err = db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucket(jobs)
			if err != nil {
				return err
			}
			return b.Put(key, []byte(result))
		})
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result)
}
