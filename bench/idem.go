package main

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/bench/internal/aged"
)

// idemStore is this library with its defaults. It makes its own claim, of about
// the size of the others'.
type idemStore struct {
	path  string
	guard *idem.Guard
	keys  []string // some that are in the store from the start
}

func (s *idemStore) Setup(t target) error {
	s.path = filepath.Join(t.Dir, "idem.db")
	if err := s.load(t.Records); err != nil {
		return err
	}
	var err error
	s.guard, err = idem.Open(s.path)
	return err
}

// load creates a year of finished records. Like the other stores, idem may still have to merge them afterwards.
func (s *idemStore) load(records int) error {
	contents := aged.New(keyScope, records)
	for n := 0; n < records; n += 20 {
		s.keys = append(s.keys, contents.Record(n).Key.String())
	}
	return contents.Write(context.Background(), s.path)
}

func idemKey(key string) idem.Key {
	scope, id, _ := strings.Cut(key, "/")
	return idem.Key{Scope: scope, ID: id}
}

func (s *idemStore) Do(key string, _, result []byte) error {
	res, err := idem.Do(context.Background(), s.guard, idemKey(key), nil,
		func(context.Context, *idem.Attempt) ([]byte, error) { return result, nil })
	if err == nil && res.Replayed {
		return errTaken
	}
	return err
}

func (s *idemStore) Read(key string) ([]byte, error) {
	rec, err := s.guard.Store().Get(context.Background(), idemKey(key))
	return rec.Value, err
}

func (s *idemStore) Close() error { return s.guard.Close() }
