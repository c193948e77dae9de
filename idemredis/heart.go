package idemredis

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/stores/remote"
)

const (
	// ownerPrefix begins an owner that has a heartbeat. A random ID follows, then a colon and Config.SessionTimeout, which a stored owner may lack.
	ownerPrefix = "redis:"
	// leaseOwnerPrefix begins an owner without a heartbeat. Every release judges it by its leases alone.
	leaseOwnerPrefix = "redis-lease:"
)

// errCutOff is the error of a claim under an owner that others may take for dead.
var errCutOff = fmt.Errorf("%w: this process could not confirm its session with redis in time, see Config.SessionTimeout (session_timeout in a URL)", idem.ErrUnavailable)

// Owner returns the identity of this process while it is connected. See idem.Liveness.
func (s *Store) Owner() string {
	if s.keeper != nil {
		if owner, _ := s.keeper.Current(); owner != s.noSession {
			return owner
		}
	}
	return s.leaseOwner
}

// canClaim returns why no attempt may begin or go on under the owner that it has stamped its record with, or nil.
func (s *Store) canClaim(rec *idem.Record) error {
	if s.keeper == nil || rec.State != idem.Processing {
		return nil
	}
	if owner, alive := s.keeper.Current(); alive.Err() != nil && strings.HasPrefix(rec.Owner, owner) {
		return context.Cause(alive)
	}
	return nil
}

// SessionTimeout returns Config.SessionTimeout, or 0 if only leases count. A guard derives from it the lease of a preset and how long
// it tries to record an outcome.
func (s *Store) SessionTimeout() time.Duration { return max(s.config.SessionTimeout, 0) }

// OwnerContext ends after seven tenths of Config.SessionTimeout without a confirmation. See idem.OwnerContext.
func (s *Store) OwnerContext(owner string) context.Context {
	switch {
	case owner == s.leaseOwner:
		return context.Background()
	case s.keeper != nil:
		return s.keeper.Context(owner)
	}
	over, end := context.WithCancelCause(context.Background())
	end(errCutOff)
	return over
}

// aliveKey is in a slot of its owner's, so that one node of a Cluster does not decide over all.
func (s *Store) aliveKey(owner string) string { return "{" + s.config.Prefix + ":" + owner + "}alive" }

// closedKey exists for one session timeout after its owner closed the store.
func (s *Store) closedKey(owner string) string {
	return "{" + s.config.Prefix + ":" + owner + "}closed"
}

// startSession begins the first session, unless only leases count. On a server that only reads, it begins in the background once that
// changes. Until then claims carry the lease owner, so that the server decides on them and names the reason.
func (s *Store) startSession(ctx context.Context, readOnly bool) error {
	s.leaseOwner = leaseOwnerPrefix + randomHex(16)
	if s.config.SessionTimeout < 0 {
		return nil
	}
	s.others = remote.NewJudge(s.askAlive)
	s.keeper = remote.NewKeeper(remote.KeeperConfig{
		Link: &heart{store: s}, Prefix: ownerPrefix, Timeout: s.config.SessionTimeout, CutOff: errCutOff,
		Ended: func(cause error) {
			s.config.Logger.Warn("idemredis: others may consider this process dead, its running attempts are canceled", "error", cause)
		},
	})
	s.noSession, _ = s.keeper.Current()
	if !readOnly {
		if err := s.keeper.Begin(ctx); err != nil {
			return err
		}
	}
	s.background.start(func(ctx context.Context) {
		s.keeper.Run(ctx)
		s.sayGoodbye()
	})
	return nil
}

// heart is the remote.SessionLink of a store. A session is a key that expires. Its writes wait for Config.Replicas, since a promoted replica
// goes by the last one that it has.
type heart struct {
	store  *Store
	failed bool // the last confirmation failed
}

// beginSessionScript writes an owner's key even if the memory is full. The key is small, and expires.
const beginSessionScript = `#!lua flags=allow-oom
return redis.call('SET', KEYS[1], '1', 'PX', ARGV[1])
`

// Begin implements remote.SessionLink.
func (h *heart) Begin(ctx context.Context, owner string) (sent time.Time, err error) {
	s, key := h.store, h.store.aliveKey(owner)
	_, err = s.ask(ctx, key, func() rueidis.Completed {
		sent = time.Now()
		return s.client.B().Eval().Script(beginSessionScript).Numkeys(1).Key(key).Arg(strconv.FormatInt(s.config.SessionTimeout.Milliseconds(), 10)).Build()
	})
	return sent, err
}

// Confirm implements remote.SessionLink.
func (h *heart) Confirm(ctx context.Context, owner string) (sent time.Time, err error) {
	s, key := h.store, h.store.aliveKey(owner)
	renew := func() rueidis.Completed {
		sent = time.Now()
		return s.client.B().Pexpire().Key(key).Milliseconds(s.config.SessionTimeout.Milliseconds()).Build()
	}
	var renewed reply
	if h.failed && s.config.Replicas == 0 { // the client keeps a shared connection that is half open for longer than a session lasts
		_, err = s.within(ctx, func(ctx context.Context) error {
			return s.onNodeOf(ctx, key, func(conn connection) (err error) {
				renewed.RedisMessage, err = conn.pipeline(ctx, renew())[0].ToMessage()
				return err
			})
		})
	} else {
		renewed, err = s.ask(ctx, key, renew)
	}
	h.failed = err != nil
	if err != nil {
		return sent, err
	}
	if found, err := renewed.AsInt64(); err != nil || found == 0 {
		return sent, remote.ErrSessionExpired
	}
	return sent, nil
}

// Idle implements remote.SessionLink.
func (h *heart) Idle(ctx context.Context, until time.Time) {
	h.store.demoted.Store(false)
	for i := range h.store.parts {
		h.store.parts[i].listener.results.TrustUntil(until)
	}
	<-ctx.Done()
}

// sayGoodbye lets others know at once that this process has ended.
func (s *Store) sayGoodbye() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.client.DoMulti(ctx, // if this fails they wait for the timeout
		s.client.B().Del().Key(s.aliveKey(s.Owner())).Build(),
		s.client.B().Set().Key(s.closedKey(s.Owner())).Value("1").Px(s.config.SessionTimeout).Build())
}

// aliveScript returns 1 if an owner counts as alive. A restarted server may have lost the latest renewals, so a missing key proves
// nothing until the server has run for one session timeout. The reported uptime can be one second too high.
//
//	KEYS  1 the owner's key       ARGV  1 its session timeout in milliseconds
const aliveScript = `
if redis.call('PTTL', KEYS[1]) > 0 then return 1 end
local info = redis.pcall('INFO', 'server')
local uptime = type(info) == 'string' and string.match(info, 'uptime_in_seconds:(%d+)')
if uptime and (uptime - 1) * 1000 < tonumber(ARGV[1]) then return 1 end
return 0
`

// Alive implements idem.Liveness. An owner is dead once it has closed its store, or has not confirmed its session for its
// Config.SessionTimeout. That time starts again after a restart of the server.
func (s *Store) Alive(owner string) bool {
	if s.keeper == nil || !strings.HasPrefix(owner, ownerPrefix) || s.keeper.Context(owner).Err() == nil {
		return true
	}
	return s.others.Alive(owner)
}

func (s *Store) askAlive(owner string) (bool, error) {
	timeout, ok := remote.SessionTimeoutOf(owner)
	if !ok {
		timeout = s.config.SessionTimeout
	}
	answers, err := s.askAll(context.Background(), func() []rueidis.Completed {
		return []rueidis.Completed{
			s.client.B().Eval().Script(aliveScript).Numkeys(1).Key(s.aliveKey(owner)).Arg(strconv.FormatInt(timeout.Milliseconds(), 10)).Build(),
			s.read("GET", s.closedKey(owner)),
		}
	})
	if err != nil {
		return false, err
	}
	if closed := answers[1].Error() == nil; closed {
		return false, nil
	}
	alive, err := answers[0].AsInt64()
	return alive == 1, err
}
