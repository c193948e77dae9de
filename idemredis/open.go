package idemredis

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/stores/remote"
)

// Open returns the store that the client's Redis keeps under Config.Prefix, and begins it if there is none. The client
// stays the caller's, who closes it after the store. It may be one for a single server, for Sentinel or for a Cluster.
// Create it with NewClient, so that it follows a failover.
//
// Open returns ErrUnsafe for a server that evicts records, is a writable replica, or can lose
// acknowledged writes in a crash. Every node needs appendonly yes, appendfsync always and
// no-appendfsync-on-rewrite no: see Config.AcceptCrashLoss. The last two stay unchecked if the
// server refuses CONFIG GET. Unless Config.AcceptLoss is set, Open fails if a primary does not
// answer these checks or denies INFO. A replica that cannot be checked is logged.
//
// Open returns ErrLost for a store that has lost some of its partitions. It does not notice a flush
// or a return to an older copy: see ErrLost. It opens an existing store on a server that is full or
// read-only, so that its records can be read.
func Open(ctx context.Context, client rueidis.Client, c Config) (*Store, error) {
	c, err := c.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &Store{client: client, config: c, clock: remote.NewClock(), publish: "PUBLISH", connecting: make(chan struct{}, connectingAtOnce)}
	s.replicas, s.stepping = c.Replicas, make(chan struct{}, steppingAtOnce)
	s.orphans = remote.NewOrphans(s.removeOrphans)
	if client.Mode() == rueidis.ClientModeCluster {
		s.publish = "SPUBLISH" // the other one tells every node
	}
	if err := s.checkSettings(ctx); err != nil {
		_, denied := errors.AsType[*rueidis.RedisError](err)
		lasting := errors.Is(err, ErrUnsafe) || denied && !errors.Is(err, idem.ErrUnavailable)
		if !lasting || !s.readsDespite(err) {
			return nil, openError(c, err)
		}
	}
	readOnly, err := s.checkRole(ctx)
	if err != nil {
		return nil, openError(c, err)
	}
	secret := randomHex(secretBytes / 2)
	if c.Secret != nil {
		secret = string(c.Secret)
	}
	member, err := s.join(ctx, secret)
	if c.Replicas > 0 && (errors.Is(err, errNotReplicated) || readOnly && err != nil) && s.readsDespite(err) {
		s.config.Replicas = 0
		member, err = s.join(ctx, secret)
	}
	if err == nil && c.Secret != nil && !bytes.Equal(member.secret, c.Secret) {
		err = errors.New("it has a different secret from Config.Secret: choose a Config.Prefix that is new")
	}
	if err != nil {
		return nil, openError(c, err)
	}
	s.joined.Store(member)
	if err := s.startSession(ctx, readOnly); err != nil {
		return nil, openError(c, err)
	}
	return s, nil
}

// readsDespite reports whether the store is opened for inspection. If so, it answers writes with the reason why it is unfit for work.
func (s *Store) readsDespite(reason error) bool {
	if !s.config.ReadIfUnfit {
		return false
	}
	s.unfit = retry.Never(fmt.Errorf("%w: %s", idem.ErrReadOnly, reason.Error()))
	s.config.Logger.Warn("idemredis: the records can be read, but no work can run", "reason", reason)
	return true
}

func openError(c Config, err error) error {
	if message, _, quotes := strings.Cut(err.Error(), ", with args"); quotes { // a Sentinel lacks EVAL, and quotes the secret in its error
		err = errors.New(message)
	}
	return fmt.Errorf("open redis store %q: %w", c.Prefix, unanswered(err))
}
