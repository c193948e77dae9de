package idempg

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/outbox"
)

// Relay publishes the events of an Outbox. Any number of processes may run one at a time: each event is published by one of
// them. Make one with NewRelay.
type Relay struct {
	outbox   *Outbox
	publish  func(context.Context, outbox.Event) error
	settings outbox.Settings
}

// NewRelay returns a relay that hands events to publish. Publishers and options are those of outbox.NewRelay, and mean the same.
// Errors match outbox.ErrInvalidConfig.
func NewRelay(o *Outbox, publish func(context.Context, outbox.Event) error, opts ...outbox.RelayOption) (*Relay, error) {
	if o == nil || publish == nil {
		return nil, fmt.Errorf("%w: the outbox or the publish function is nil", outbox.ErrInvalidConfig)
	}
	settings, err := outbox.NewSettings(opts...)
	if err != nil {
		return nil, err
	}
	return &Relay{o, publish, settings}, nil
}

// abandonAfter is how long a publisher may take to obey its ended context.
const abandonAfter = time.Second

// Run publishes events until ctx ends, and then stops: it begins no publish, lets those that run go on for the grace period,
// ends their contexts after it, and writes down what they have done. It returns nil then, or outbox.ErrAbandoned if a publisher had
// not returned.
//
// It has a connection of its own, made as that of the store is: see Config.Session. While the server cannot be reached it tries again,
// and says so in Config.Logger. Run returns an error if a pooler is between, if the role may not use the tables, and idem.ErrClosed
// after the store was closed.
func (r *Relay) Run(ctx context.Context) error {
	if ctx.Err() != nil {
		return nil
	}
	run := newRelayRun(r, ctx.Done())
	run.publishing, run.cut = context.WithCancel(context.WithoutCancel(ctx))
	defer run.cut()
	if err := errors.Join(run.work(ctx), run.stop()); err != nil {
		return fmt.Errorf("relay of the outbox in schema %q: %w", r.outbox.store.config.Schema, err)
	}
	return nil
}

// work publishes until ctx ends, or something is wrong that does not pass.
func (r *relayRun) work(ctx context.Context) error {
	for pause := time.Duration(0); ctx.Err() == nil; pause = min(2*pause+10*time.Millisecond, slowestReconnect) {
		if !retry.Sleep(ctx, pause) {
			return nil
		}
		err := r.connect(ctx)
		for err == nil && ctx.Err() == nil {
			pause = 0
			err = r.round(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, idem.ErrClosed):
			return err
		}
		if r.disconnect(); !mends(err) {
			return err
		}
		r.outbox.store.session.log.Warn("idempg: the relay has lost its connection, or cannot connect", slog.Any("error", err))
	}
	return nil
}

// mends reports whether it makes sense to connect again after an error.
func mends(err error) bool {
	code := codeOf(err)
	if code == "" {
		return !errors.Is(err, errPooled) && !errors.Is(err, errEncoding)
	}
	switch code[:2] {
	case "08", "25", "40", "53", "55", "57", "58":
		return true
	}
	return false
}

// stop lets running publishes end, and writes down how they have.
func (r *relayRun) stop() error {
	defer r.disconnect()
	limit, abandoned := time.Now().Add(r.settings.Grace), false
	for r.busy > 0 && !abandoned {
		waiting, cancel := context.WithDeadline(context.Background(), limit)
		if !r.results.arrived(cancel) {
			<-waiting.Done()
		}
		cancel()
		r.takeResults()
		if !time.Now().Before(limit) {
			abandoned = r.publishing.Err() != nil
			r.cut()
			limit = time.Now().Add(abandonAfter)
		}
	}
	err := r.sayGoodbye()
	if err != nil {
		err = fmt.Errorf("what was published last may be published again: %w", err)
	}
	if r.busy > 0 {
		err = errors.Join(err, fmt.Errorf("%w: %d are open", outbox.ErrAbandoned, r.busy))
	}
	return err
}

// sayGoodbye writes down what is left to say, with another connection if there is none any more.
func (r *relayRun) sayGoodbye() error {
	if r.conn != nil && r.settle() == nil {
		return r.exec(r.outbox.sql.leave, r.id)
	}
	if !r.anyUnsaid() {
		return nil
	}
	r.disconnect()
	if err := r.connect(context.Background()); err != nil {
		return err
	}
	if err := r.settle(); err != nil {
		return err
	}
	return r.exec(r.outbox.sql.leave, r.id)
}
