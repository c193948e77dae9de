package outbox

import (
	"context"
	"fmt"
	"time"
)

// Defaults of a Relay.
const (
	DefaultWorkers     = 8
	DefaultMinBackoff  = time.Second
	DefaultMaxBackoff  = 2 * time.Minute
	DefaultMaxAttempts = 10
	DefaultGrace       = 10 * time.Second
)

const (
	maxWorkers = 512
	// abandonAfter is how long a publisher may take to obey its ended context.
	abandonAfter = time.Second
)

// limits bound the memory of a relay. Bytes are those in the file.
type limits struct {
	windowEvents, windowBytes int // that were read ahead
	waiting                   int // aggregates in back-off or stalled, of which little is kept
	readEvents, readBytes     int // at a time
	commitBytes               int // of the parked events of one commit
}

var defaultLimits = limits{
	windowEvents: 4096, windowBytes: 32 << 20, waiting: 1 << 16, readEvents: 512, readBytes: 4 << 20, commitBytes: 8 << 20,
}

// RelayOption configures a Relay.
type RelayOption func(*Relay)

// WithWorkers sets how many events of one aggregate type are published at a time: 1 to 512. The
// default is DefaultWorkers. Each type has its own workers, so a receiver that hangs delays no other
// type. All types together have at most 16 times as many, and at most 1024.
//
// With 1, the relay publishes one event at a time, whatever its type.
func WithWorkers(n int) RelayOption { return func(r *Relay) { r.settings.Workers = n } }

// WithBackoff sets how long an aggregate waits after its event has failed: about
// shortest after the first failure, twice as long after each further one, at most
// longest, and each time a random part of up to half of it less. At least a
// millisecond. The defaults are DefaultMinBackoff and DefaultMaxBackoff, with which
// ten attempts take some five minutes.
//
// A delivery cuts the wait of events without counted failures to about shortest. If they keep
// failing, such wake-ups back off in the same way.
func WithBackoff(shortest, longest time.Duration) RelayOption {
	return func(r *Relay) { r.settings.MinBackoff, r.settings.MaxBackoff = shortest, longest }
}

// WithMaxAttempts parks an event after n failed attempts, whatever their errors, except those
// marked [Unavailable]. 0 parks none, not even on [idem.Permanent]: the aggregate of a failing
// event waits until it succeeds or is dropped.
//
// Without this option the limit is DefaultMaxAttempts, and a relay counts only panics, crashes and
// the rejections of idem's own publishers. A consumer counts every failure either way.
func WithMaxAttempts(n int) RelayOption {
	return func(r *Relay) { r.settings.MaxAttempts, r.settings.countsAll = n, true }
}

// WithGrace sets how long publishes that run may go on when Run is to stop. After
// that their contexts end. The default is DefaultGrace; 0 ends them at once.
func WithGrace(d time.Duration) RelayOption { return func(r *Relay) { r.settings.Grace = d } }

// Relay publishes the events of an Outbox. Make one with NewRelay.
type Relay struct {
	outbox   *Outbox
	publish  func(context.Context, Event) error
	settings Settings
	limits   limits
}

// NewRelay returns a relay that hands events to publish. For publish, nil means
// that the event has reached the broker for good; an error, a panic or
// runtime.Goexit that it is to be tried again. It is called for up to WithWorkers
// events of each aggregate type at a time, never for two of one aggregate, and must not change
// the event's payload or headers. Its context has the values of Run's and ends when Run has to
// stop and the grace period is over. Errors match ErrInvalidConfig.
//
// An error marked with [idem.Permanent] parks the event instead, and its aggregate continues
// without it. So does the stored failure of a guarded call.
func NewRelay(o *Outbox, publish func(context.Context, Event) error, opts ...RelayOption) (*Relay, error) {
	r := &Relay{outbox: o, publish: publish, limits: defaultLimits}
	if o == nil || publish == nil {
		return nil, fmt.Errorf("%w: the outbox or the publish function is nil", ErrInvalidConfig)
	}
	if err := r.configure(opts); err != nil {
		return nil, err
	}
	return r, nil
}
