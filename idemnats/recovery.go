package idemnats

import (
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// recovery separates the messages that were unacknowledged when a run began. One of them may have crashed the previous process. If they
// were fetched together again, each crash would use up an attempt of all of them.
type recovery struct {
	patience time.Duration // how long one message may delay the others

	turn  sync.Mutex
	left  int       // redeliveries to expect; 0 when the recovery is over
	until time.Time // when the server has queued them all
}

func newRecovery(pending int, ackWait time.Duration) *recovery {
	return &recovery{patience: min(ackWait, 30*time.Second), left: pending, until: time.Now().Add(2 * ackWait)}
}

// next calls fetch. During the recovery it allows one fetch at a time, and none after a redelivery
// until handled is called or r.patience has passed.
func (r *recovery) next(fetch func() (jetstream.Msg, error)) (msg jetstream.Msg, handled func(), err error) {
	r.turn.Lock()
	if r.left == 0 {
		r.turn.Unlock()
		msg, err = fetch()
		return msg, func() {}, err
	}
	if msg, err = fetch(); err == nil && redelivered(msg) {
		r.left--
		release := sync.OnceFunc(r.turn.Unlock)
		stalled := time.AfterFunc(r.patience, release)
		return msg, func() { stalled.Stop(); release() }, nil
	}
	if time.Now().After(r.until) { // the server sends redeliveries first, so none is left
		r.left = 0
	}
	r.turn.Unlock()
	return msg, func() {}, err
}

func redelivered(msg jetstream.Msg) bool {
	meta, err := msg.Metadata()
	return err == nil && meta.NumDelivered > 1
}
