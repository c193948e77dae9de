package outbox

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/human"
)

// Settings are what RelayOptions say. They and Attempt are for relays of outboxes that are kept elsewhere, such as that of
// idempg, so that all take the same options and publishers.
type Settings struct {
	Workers                int
	MinBackoff, MaxBackoff time.Duration
	MaxAttempts            int // 0: no limit
	Grace                  time.Duration
	log                    *failureLog // nil logs nothing
	countsAll              bool        // WithMaxAttempts was given, so unmarked errors count too
}

// NewSettings returns the defaults, changed by the options. Errors match ErrInvalidConfig.
func NewSettings(opts ...RelayOption) (Settings, error) {
	var r Relay
	err := r.configure(opts)
	return r.settings, err
}

func (r *Relay) configure(opts []RelayOption) error {
	r.settings = Settings{
		Workers: DefaultWorkers, MinBackoff: DefaultMinBackoff, MaxBackoff: DefaultMaxBackoff,
		MaxAttempts: DefaultMaxAttempts, Grace: DefaultGrace,
	}
	for _, opt := range opts {
		opt(r)
	}
	fault, s := "", r.settings
	switch {
	case s.Workers < 1 || s.Workers > maxWorkers:
		fault = fmt.Sprintf("workers must be 1 to %d, not %d", maxWorkers, s.Workers)
	case s.MinBackoff < time.Millisecond || s.MaxBackoff < s.MinBackoff:
		fault = fmt.Sprintf("back-off must be from at least 1ms to no less, not from %s to %s", s.MinBackoff, s.MaxBackoff)
	case s.MaxAttempts < 0:
		fault = fmt.Sprintf("attempts must not be negative, but 0 for no limit: %d", s.MaxAttempts)
	case s.Grace < 0:
		fault = fmt.Sprintf("the grace period must not be negative: %s", s.Grace)
	}
	if fault != "" {
		return fmt.Errorf("%w: %s", ErrInvalidConfig, fault)
	}
	return nil
}

// Backoff returns how long to wait after so many failures, the last one not counted. It doubles with each, less a random
// part, so that what failed together is not tried again together.
func (s Settings) Backoff(failures int) time.Duration {
	d := s.MaxBackoff
	if failures < 62 && s.MinBackoff < d>>failures {
		d = s.MinBackoff << failures
	}
	return d - rand.N(d/2+1)
}

// IsPoison reports whether so many counted failures reach the limit of attempts.
func (s Settings) IsPoison(attempts int) bool { return s.MaxAttempts > 0 && attempts >= s.MaxAttempts }

// Parks reports whether a failure parks its event, whose counted failures include this one.
func (s Settings) Parks(f *Failure, attempts int) bool {
	return f.Counted && s.IsPoison(attempts) || f.permanent && s.MaxAttempts > 0
}

// Failure says how a publish has failed.
type Failure struct {
	Text        string // what the error says, with URLs masked, as UTF-8 of at most 4 KiB; never empty
	Unavailable bool   // the error is marked so, see Unavailable
	Counted     bool   // it counts towards the limit of attempts, see WithMaxAttempts
	permanent   bool
}

// Attempt calls publish for an event, and ended when that has ended in whatever way: with nil if it has succeeded. After a
// runtime.Goexit of the publisher it does not return.
func (s Settings) Attempt(ctx context.Context, publish func(context.Context, Event) error, e Event, ended func(*Failure)) {
	failure := &Failure{Text: "the publisher ended its goroutine", Counted: true}
	defer func() {
		if v := recover(); v != nil {
			failure = &Failure{Text: cutText(fmt.Sprintf("panic: %v", v)), Counted: true}
		}
		if failure != nil && ctx.Err() == nil {
			s.Warn(ctx, "outbox: an event could not be published", e.ID, failure.Text)
		}
		ended(failure)
	}()
	if s.log != nil {
		stalled := time.AfterFunc(time.Minute, func() {
			s.Warn(ctx, "outbox: a publish has not returned", e.ID, "no answer for a minute: check the broker and the connection to it")
		})
		defer stalled.Stop()
	}
	err := publish(ctx, e)
	if err == nil {
		failure = nil
		return
	}
	failure = s.failureOf(err) // its methods are the publisher's too: they may panic
}

// failureOf judges a publisher's error. Of several marks, the one that parks last decides.
func (s Settings) failureOf(err error) *Failure {
	f := &Failure{Text: cutText(err.Error())}
	switch {
	case errors.As(err, new(*unavailableError)):
		f.Unavailable = true
	case rules.BlamesEvent(err):
		f.Counted = true
	case idem.Classify(err) == idem.OutcomePermanent:
		f.Counted, f.permanent = true, true
	default:
		f.Counted = s.countsAll
	}
	return f
}

// maxErrorBytes bounds what is kept of an error's text.
const maxErrorBytes = 4 << 10

// cutText keeps only the scheme and host of each URL in an error's text. It then keeps the text to
// its limit, at a rune boundary, and makes it UTF-8, as JSON would. It is never empty.
func cutText(text string) string {
	text = human.MaskURLs(text)
	if len(text) > maxErrorBytes {
		text = text[:maxErrorBytes]
	}
	if text = strings.ToValidUTF8(text, ""); text == "" {
		return "an error without a text"
	}
	return text
}
