package idempg

import (
	"context"
	"hash/fnv"
	"strconv"
	"strings"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/watch"
)

// signals are the changes that other processes are still to be told of. They are sent after the change is
// committed, all that are there at once: a NOTIFY within the transaction would make the server's commits wait
// for each other. If one is lost, who waits for it looks for himself after a while.
type signals struct {
	channel string
	sender  string // of this process, which need not hear itself

	mu        sync.Mutex
	keys      map[uint64]struct{}
	interrupt context.CancelFunc // of the wait for the signals of others
}

// maxSignals fit into one message of less than 8000 bytes.
const maxSignals = 400

func (q *signals) add(keys ...uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.keys == nil {
		q.keys = make(map[uint64]struct{})
	}
	for _, key := range keys {
		q.keys[key] = struct{}{}
	}
	if q.interrupt != nil {
		q.interrupt()
	}
}

// take returns the keys for the next message. If there are none, interrupt is called as soon as there are, unless it is nil.
func (q *signals) take(interrupt context.CancelFunc) (keys []uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.interrupt = interrupt
	for key := range q.keys {
		if len(keys) == maxSignals {
			break
		}
		keys = append(keys, key)
		delete(q.keys, key)
	}
	return keys
}

func (q *signals) message(keys []uint64) string {
	message := []byte(q.sender)
	for _, key := range keys {
		message = strconv.AppendUint(append(message, ' '), key, 16)
	}
	return string(message)
}

// deliver reads a message of another process.
func (q *signals) deliver(message string, notify func(uint64)) {
	sender, keys, _ := strings.Cut(message, " ")
	if sender == q.sender {
		return
	}
	for _, word := range strings.Fields(keys) {
		if key, err := strconv.ParseUint(word, 16, 64); err == nil { // else it is not from us
			notify(key)
		}
	}
}

// signalOf is what stands for a key in signals. Two keys may share one: their waiters are then woken for nothing.
func signalOf(key idem.Key) uint64 { return signalOfText([]byte(key.String())) }

func signalOfText(key []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(key) // it never fails
	return h.Sum64()
}

// Watch implements idem.Waiter. Changes made by other processes arrive through the server; one that was
// missed wakes within 5 seconds.
func (s *Store) Watch(key idem.Key) (changed <-chan struct{}, stop func()) {
	return s.watch.Load().Next(signalOf(key))
}

// changed wakes those who wait for the key, here and in other processes.
func (s *Store) changed(key idem.Key) { s.tell(signalOf(key)) }

func (s *Store) tell(signal uint64) {
	s.watch.Load().Notify(signal)
	s.session.signals.add(signal)
}

// changedElsewhere is changed for the signals of other processes.
func (s *Store) changedElsewhere(signal uint64) {
	s.results.Changed(signal)
	s.watch.Load().Notify(signal)
}

// wakeAll has everybody look for himself.
func (s *Store) wakeAll() {
	s.watch.Swap(new(watch.Keys[uint64])).Close()
}
