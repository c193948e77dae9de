package idemredis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/sleep"
)

const (
	// ownerPrefix begins an owner that has a heartbeat. A random ID follows, then a colon and Config.Heartbeat, which the first release omits.
	ownerPrefix = "redis:"
	// leaseOwnerPrefix begins an owner without a heartbeat. Every release judges it by its leases alone.
	leaseOwnerPrefix = "redis-lease:"
)

// errCutOff is the error of a claim under an owner that others may take for dead.
var errCutOff = fmt.Errorf("%w: this process has not reached redis for as long as Config.Heartbeat", idem.ErrUnavailable)

// session is the time through which this process has kept one key alive in Redis. Whoever finds the key missing takes the
// owner for dead. A session that is over never comes back: the process goes on under another owner, so that what was found
// dead stays dead.
type session struct {
	owner string
	alive context.Context // ends before others can find the key missing
	end   context.CancelCauseFunc
	until time.Time // when it has to have ended, unless the key is renewed; only for beat
}

func newSession(heartbeat time.Duration) *session {
	s := &session{owner: ownerPrefix + randomHex(16) + ":" + heartbeat.String()}
	if heartbeat < 0 {
		s.owner = leaseOwnerPrefix + randomHex(16)
	}
	s.alive, s.end = context.WithCancelCause(context.Background())
	return s
}

// Owner returns the identity of this process while it is connected. See idem.Liveness.
func (s *Store) Owner() string { return s.session.Load().owner }

// canClaim returns why no attempt may begin or go on under the owner that it has stamped its record with, or nil.
func (s *Store) canClaim(rec *idem.Record) error {
	now := s.session.Load()
	if rec.State == idem.Processing && now.alive.Err() != nil && strings.HasPrefix(rec.Owner, now.owner) {
		return context.Cause(now.alive)
	}
	return nil
}

// OwnerContext ends when this process has not reached Redis for almost as long as Config.Heartbeat. See idem.OwnerContext.
func (s *Store) OwnerContext(owner string) context.Context {
	if now := s.session.Load(); now.owner == owner {
		return now.alive
	}
	over, end := context.WithCancelCause(context.Background())
	end(errCutOff)
	return over
}

// aliveKey is in a slot of its owner's, so that one node of a Cluster does not decide over all.
func (s *Store) aliveKey(owner string) string { return "{" + s.config.Prefix + ":" + owner + "}alive" }

// closedKey exists for one heartbeat after its owner closed the store.
func (s *Store) closedKey(owner string) string {
	return "{" + s.config.Prefix + ":" + owner + "}closed"
}

// startSession begins the first session. Without a heartbeat it lasts for ever, and only leases count.
func (s *Store) startSession(ctx context.Context) error {
	first := newSession(s.config.Heartbeat)
	s.session.Store(first)
	if s.config.Heartbeat < 0 {
		return nil
	}
	if err := s.beat(ctx, first, true); err != nil {
		return err
	}
	s.background.start(s.keepAlive)
	return nil
}

// keepAlive renews the key of the session five times in its life, and begins a new session when one is over.
func (s *Store) keepAlive(ctx context.Context) {
	defer s.sayGoodbye()
	now := s.session.Load()
	for sleep.For(ctx, min(s.config.Heartbeat/5, time.Until(now.until))) {
		end := now.end
		overdue := time.AfterFunc(time.Until(now.until), func() { end(errCutOff) }) // a client that is connecting may ignore the deadline
		err := s.beat(ctx, now, false)
		gone := !overdue.Stop() || errors.Is(err, errCutOff) || !time.Now().Before(now.until)
		if gone && ctx.Err() == nil {
			now = s.nextSession(ctx, now, cmp.Or(err, errSilent))
		}
	}
}

// nextSession ends the session, and with it its attempts, and returns when the next one has begun or ctx has ended.
func (s *Store) nextSession(ctx context.Context, over *session, cause error) *session {
	over.end(fmt.Errorf("%w: %w", errCutOff, cause))
	s.config.Logger.Warn("idemredis: others may consider this process dead, its running attempts are canceled", "error", cause)
	next := newSession(s.config.Heartbeat)
	for s.beat(ctx, next, true) != nil {
		if !sleep.For(ctx, retryPause) {
			return over
		}
	}
	s.session.Store(next)
	return next
}

// beat makes or renews the key of the session. It returns errCutOff if the key to renew is gone.
func (s *Store) beat(ctx context.Context, of *session, begin bool) error {
	key, life := s.aliveKey(of.owner), s.config.Heartbeat
	var sent time.Time
	if begin { // as safely as the claims that will go by it
		_, err := s.ask(ctx, key, func() rueidis.Completed {
			sent = time.Now()
			return s.client.B().Set().Key(key).Value("1").Px(life).Build()
		})
		if err != nil {
			return err
		}
	} else {
		ctx, cancel := context.WithDeadline(ctx, of.until) // an answer after that would come too late
		defer cancel()
		renewed, err := s.ask(ctx, key, func() rueidis.Completed { // a promoted replica goes by the last renewal that it has
			sent = time.Now()
			return s.client.B().Pexpire().Key(key).Milliseconds(life.Milliseconds()).Build()
		})
		if err != nil {
			return err
		}
		if found, err := renewed.AsInt64(); err != nil || found == 0 {
			return errCutOff
		}
	}
	of.until = sent.Add(life - life/10)
	for i := range s.parts {
		s.parts[i].listener.results.TrustUntil(of.until)
	}
	return nil
}

// sayGoodbye lets others know at once that this process has ended.
func (s *Store) sayGoodbye() {
	now := s.session.Load()
	now.end(idem.ErrClosed)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.client.DoMulti(ctx, // if this fails they know within the heartbeat
		s.client.B().Del().Key(s.aliveKey(now.owner)).Build(),
		s.client.B().Set().Key(s.closedKey(now.owner)).Value("1").Px(s.config.Heartbeat).Build())
}

// aliveScript returns for how many more milliseconds an owner counts as alive. A restarted server may have lost the latest renewals, so a
// missing key proves nothing until the server has run for one heartbeat. The reported uptime can be one second too high.
//
//	KEYS  1 the owner's key       ARGV  1 its heartbeat in milliseconds
const aliveScript = `
local left = redis.call('PTTL', KEYS[1])
if left > 0 then return left end
local info = redis.pcall('INFO', 'server')
local uptime = type(info) == 'string' and string.match(info, 'uptime_in_seconds:(%d+)')
if uptime and (uptime - 1) * 1000 < tonumber(ARGV[1]) then return 1 end
return 0
`

// Alive reports whether the process of an owner may still be at work: it has renewed its key within
// Config.Heartbeat, or it cannot be known. See idem.Liveness.
func (s *Store) Alive(owner string) bool {
	if !strings.HasPrefix(owner, ownerPrefix) || s.config.Heartbeat < 0 {
		return true
	}
	if until, _ := s.others.Get(owner); time.Now().Before(until) {
		return true
	}
	heartbeat, err := time.ParseDuration(owner[strings.LastIndex(owner, ":")+1:])
	if err != nil {
		heartbeat = s.config.Heartbeat
	}
	sent := time.Now()
	answers, err := s.askAll(context.Background(), func() []rueidis.Completed {
		return []rueidis.Completed{
			s.client.B().Eval().Script(aliveScript).Numkeys(1).Key(s.aliveKey(owner)).Arg(strconv.FormatInt(heartbeat.Milliseconds(), 10)).Build(),
			s.read("GET", s.closedKey(owner)),
		}
	})
	if err != nil {
		return true
	}
	if closed := answers[1].Error() == nil; closed {
		return false
	}
	left, err := answers[0].AsInt64()
	if err != nil || left > 0 {
		s.others.Add(owner, sent.Add(time.Duration(left)*time.Millisecond))
		return true
	}
	return false
}
