package idemkafka

import (
	"slices"
	"sync"
)

// A broker rejects a whole batch, and the client then fails every record that it holds for that
// partition. A rejection is therefore a record's own only if no other record was in flight. Turns
// cover a topic, because the client chooses the partition only once it has the record.

// turns has the records in flight and those that wait, in the order of their arrival. It is global
// because producers can share a client.
var turns = struct {
	sync.Mutex
	queues map[destination][]*turn
}{queues: make(map[destination][]*turn)}

// turn is a record's place in the queue of its destination.
type turn struct {
	to      destination
	alone   bool
	started bool
	ready   chan error // receives nil when the record may be sent
}

// takeTurn joins the queue. The caller must end the turn, even if it has not started.
func (d destination) takeTurn(alone bool) *turn {
	t := &turn{to: d, alone: alone, ready: make(chan error, 1)}
	turns.Lock()
	defer turns.Unlock()
	turns.queues[d] = append(turns.queues[d], t)
	startTurns(turns.queues[d])
	return t
}

// end leaves the queue. It does not block, so the client's callback may call it.
func (t *turn) end() {
	turns.Lock()
	defer turns.Unlock()
	queue := slices.DeleteFunc(turns.queues[t.to], func(other *turn) bool { return other == t })
	if len(queue) == 0 {
		delete(turns.queues, t.to)
		return
	}
	turns.queues[t.to] = queue
	startTurns(queue)
}

// startTurns starts the first turn, and those after it that may share its batch.
func startTurns(queue []*turn) {
	for i, t := range queue {
		if i > 0 && (t.alone || queue[0].alone) {
			return
		}
		if !t.started {
			t.started = true
			t.ready <- nil
		}
	}
}
