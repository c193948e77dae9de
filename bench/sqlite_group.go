package main

import (
	"cmp"
	"errors"
	"runtime"
	"sync"
)

// sqliteGroup is SQLite with a handwritten group commit: the writes that arrive during one commit
// share the next. No caller returns before its write is committed, and a lone caller never waits.
type sqliteGroup struct {
	sqliteStore

	mu    sync.Mutex
	queue []*queuedWrite
	busy  bool // Whether a caller is leading a commit.
}

type queuedWrite struct {
	apply func() error
	err   error
	leads chan bool // Receives true if its caller must commit, or false once it is committed.
}

func (s *sqliteGroup) Do(key string, claim, result []byte) error {
	err := s.write(func() error { return s.claim(key, claim) })
	if err != nil {
		return err
	}
	return s.write(func() error { return s.complete(key, result) })
}

func (s *sqliteGroup) write(apply func() error) error {
	w := &queuedWrite{apply: apply, leads: make(chan bool, 1)}
	s.mu.Lock()
	waits := s.busy
	s.queue, s.busy = append(s.queue, w), true
	s.mu.Unlock()
	if waits {
		leads := <-w.leads
		if !leads {
			return w.err
		}
		runtime.Gosched() // Let the callers of the last commit join this one.
	}
	s.lead()
	return w.err
}

// lead commits the queue, and passes the lead to the first write that has arrived since.
func (s *sqliteGroup) lead() {
	s.mu.Lock()
	batch := s.queue
	s.queue = nil
	s.mu.Unlock()

	err := s.commit(batch)
	for _, w := range batch {
		w.err = cmp.Or(err, w.err)
		w.leads <- false
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = len(s.queue) > 0
	if s.busy {
		s.queue[0].leads <- true
	}
}

// commit needs no sql.Tx, because only the leader writes to the single connection.
func (s *sqliteGroup) commit(batch []*queuedWrite) error {
	if len(batch) == 1 {
		return batch[0].apply()
	}
	_, err := s.db.Exec("BEGIN")
	if err != nil {
		return err
	}
	for _, w := range batch {
		w.err = w.apply()
		if w.err != nil && !errors.Is(w.err, errTaken) {
			_, err = s.db.Exec("ROLLBACK")
			return errors.Join(w.err, err)
		}
	}
	_, err = s.db.Exec("COMMIT")
	return err
}
