package idemredis

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/stores/remote"
)

// Config configures a Store. The zero value is ready for use.
type Config struct {
	// Prefix names the store in Redis: letters, digits and any of "._-", at most 64 bytes. The name
	// of every key begins with "{" and Prefix. Stores with different prefixes share nothing. ""
	// means "idem".
	Prefix string
	// Timeout is how long a call waits for an answer of the server, unless its context ends before. It also bounds how
	// long a call tries again while the server is being restarted or replaced. 0 means 5 s.
	Timeout time.Duration
	// SessionTimeout is after how long without a heartbeat this process counts as dead, so that its attempts are interrupted without
	// waiting for their leases. It cancels them itself after seven tenths of that time: choose about twice what a restart or a
	// failover takes. 0 means 10 s, less than 0 that only leases count. At least 1 s. Processes may differ in it.
	SessionTimeout time.Duration
	// Replicas is how many replicas must have a write before it is acknowledged. A write that fewer have
	// within Timeout returns ErrOutcomeUnknown. 0 does not ask: a failover then loses what had not reached the replica.
	// Reads and heartbeats wait for the replicas too.
	Replicas int
	// CacheBytes bounds the memory for finished results, which this process repeats without asking the server. 0 means
	// 32 MiB, less than 0 none.
	CacheBytes int64
	// MaxAge bounds for how long such a result is repeated after another process has purged or corrected it. That is a matter
	// of milliseconds, unless the signal of it is lost. 0 means one minute.
	MaxAge time.Duration
	// AcceptCrashLoss opens the store on a server that does not sync each write to an append-only
	// file. After a crash of that server, the keys that it has lost run again, usually without an
	// error. Open still rejects a server that evicts records, and writes still return ErrLost.
	AcceptCrashLoss bool
	// AcceptLoss is for a store in front of another one, see package tiered. It opens the store on
	// a server that evicts records or has no persistence, and continues with a warning after the
	// server has lost its records. Without it, writes then return ErrLost until the store is
	// opened again.
	AcceptLoss bool
	// RequirePrimary makes Open fail on a replica, with an error that matches idem.ErrUnavailable, unless the client reaches a primary
	// within Timeout. Without it Open warns, and Get and Scan return the replica's records, which may be stale.
	RequirePrimary bool
	// ReadIfUnfit is for tools that inspect a store. Open then accepts a server whose settings are
	// unsafe, or that lacks the Replicas, and every write to such a server returns idem.ErrReadOnly.
	ReadIfUnfit bool
	// Secret keys the fingerprints of a new store, for records that come from another one: it is that one's, of 32 bytes. Nil makes
	// a random one. Open refuses it for a store that has another.
	Secret []byte
	// Logger gets the warnings of the store. nil means slog.Default().
	Logger *slog.Logger
}

func (c Config) withDefaults() (Config, error) {
	if c.Prefix == "" {
		c.Prefix = "idem"
	}
	if c.Timeout == 0 {
		c.Timeout = 5 * time.Second
	}
	c.SessionTimeout = cmp.Or(c.SessionTimeout, remote.DefaultSessionTimeout)
	if c.CacheBytes == 0 {
		c.CacheBytes = remote.DefaultCacheBytes
	}
	if c.MaxAge == 0 {
		c.MaxAge = remote.DefaultCacheAge
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if i := strings.IndexFunc(c.Prefix, notInPrefix); i >= 0 || len(c.Prefix) > 64 {
		return c, fmt.Errorf("open redis store: the prefix %q must be letters, digits and ._- only, at most 64", c.Prefix)
	}
	if c.Secret != nil && len(c.Secret) != secretBytes {
		return c, fmt.Errorf("open redis store: Secret must have %d bytes, it has %d", secretBytes, len(c.Secret))
	}
	if c.Timeout < 0 || c.Replicas < 0 || c.MaxAge < 0 {
		return c, errors.New("open redis store: Timeout, Replicas and MaxAge must not be negative")
	}
	if c.SessionTimeout > 0 && c.SessionTimeout < remote.MinSessionTimeout {
		return c, fmt.Errorf("open redis store: SessionTimeout must be at least %s, it is %s: an ordinary pause would look like death",
			remote.MinSessionTimeout, c.SessionTimeout)
	}
	return c, nil
}

const secretBytes = 32

func notInPrefix(r rune) bool {
	return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-", r))
}
