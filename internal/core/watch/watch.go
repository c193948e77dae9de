// Package watch wakes those who wait for the next change of a key.
package watch

import "sync"

// Keys are the keys that somebody waits for. The zero value is ready for use. It is safe
// for concurrent use.
type Keys[K comparable] struct {
	mu     sync.Mutex
	byKey  map[K]*change
	closed bool // every channel is closed at once
}

// change is shared by everybody who waits for the same change of one key.
type change struct {
	made  chan struct{}
	users int
}

// Next returns a channel that is closed by the next Notify for the key, and by Close. stop
// releases it; it must be called, and may be called more than once.
func (w *Keys[K]) Next(key K) (made <-chan struct{}, stop func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	one := w.byKey[key]
	if one == nil {
		if w.byKey == nil {
			w.byKey = make(map[K]*change)
		}
		one = &change{made: make(chan struct{})}
		if w.closed {
			close(one.made)
			return one.made, func() {}
		}
		w.byKey[key] = one
	}
	one.users++
	return one.made, sync.OnceFunc(func() { w.leave(key, one) })
}

func (w *Keys[K]) leave(key K, one *change) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if one.users--; one.users == 0 && w.byKey[key] == one {
		delete(w.byKey, key)
	}
}

// Notify wakes everybody who waits for the key.
func (w *Keys[K]) Notify(key K) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if one := w.byKey[key]; one != nil {
		delete(w.byKey, key)
		close(one.made)
	}
}

// Close wakes everybody, and whoever comes later at once: there will be no more changes.
func (w *Keys[K]) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	for _, one := range w.byKey {
		close(one.made)
	}
	clear(w.byKey)
}
