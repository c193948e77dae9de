package outbox

// Only the methods of this file change the counts of the window and of its aggregates. An event is
// held from hold until remove. Its bytes count until release, and it is unmarked in between.

// hold appends an event to its aggregate's queue.
func (w *window) hold(a *aggregate, e *Entry) {
	a.queue = append(a.queue, e)
	a.bytes += e.size
	w.loaded[e.Number] = true
	w.held++
	w.heldBytes += e.size
}

// release takes an aggregate's first event off its queue, because it was published or parked.
func (w *window) release(a *aggregate) *Entry {
	e := a.pop()
	a.bytes -= e.size
	a.unmarked++
	w.heldBytes -= e.size
	return e
}

// remove notes that a commit has removed a released event from the bucket.
func (w *window) remove(a *aggregate, number uint64) {
	a.unmarked--
	w.held--
	w.removed = append(w.removed, number)
}

// forgetRemoved drops the numbers of removed events. No read may be in progress.
func (w *window) forgetRemoved() {
	for _, number := range w.removed {
		delete(w.loaded, number)
	}
	w.removed = w.removed[:0]
}

// vacate gives up an aggregate's room while it waits. Only its first event stays, without a payload.
func (w *window) vacate(a *aggregate) {
	for _, e := range a.queue[1:] {
		delete(w.loaded, e.Number)
	}
	w.held -= len(a.queue)
	w.heldBytes -= a.bytes
	first := a.queue[0]
	first.size, first.Event, first.dropped = 0, Event{}, true
	a.bytes, a.queue, a.bare = 0, []*Entry{first}, true
	w.vacated++
}

// readmit holds the first event of a vacated aggregate again. Its payload stays dropped.
func (w *window) readmit(a *aggregate) {
	if a.bare {
		a.bare = false
		w.held++
		w.vacated--
	}
}
