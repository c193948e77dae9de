package tiered

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/stores/capability"
)

var (
	_ idem.Store        = (*Store)(nil)
	_ idem.RelaxedStore = (*Store)(nil)
)

const (
	defaultMaxAge  = time.Minute
	defaultTimeout = 100 * time.Millisecond
)

// Config configures a Store. The zero value is ready to use with a back store that keeps a secret. All
// processes that share a front store need the same one.
type Config struct {
	// MaxAge is how long a copy in the front store is believed after the back store was asked. Longer spares more calls of
	// the back store; shorter bounds what a front store that fails can do. 0 means one minute.
	MaxAge time.Duration
	// Timeout is how long a call waits for the front store before it goes on without. 0 means 100 ms.
	Timeout time.Duration
	// Secret seals the copies. At least 16 random bytes, needed only if the back store is no idem.SecretKeeper.
	Secret []byte
	// OnFrontError is told why this process believes no copies for the next MaxAge, for a log or a metric. It is called
	// by the call that has met the error, and must not block. May be nil.
	OnFrontError func(err error)
}

// Store answers from a front store where it can, and from the back store otherwise. What it promises is said in the
// package documentation. It has the optional interfaces of package idem, as the back store does them. It is safe for concurrent use.
type Store struct {
	capability.Optional
	back   idem.Store
	front  *front
	claims claims
}

// New returns a store before back. Both stay the caller's, who closes them. The front store must be used for nothing else:
// give it a prefix, a schema or a file of its own. If it has limits, it needs room for the keys that are asked for
// within twice MaxAge. What has run out is removed from both by an idem.Janitor on the Store. New returns an error for a
// bad Config.
func New(frontStore, back idem.Store, c Config) (*Store, error) {
	if c.MaxAge == 0 {
		c.MaxAge = defaultMaxAge
	}
	if c.Timeout == 0 {
		c.Timeout = defaultTimeout
	}
	s := &Store{Optional: capability.OptionalOf(back), back: back}
	if c.Secret == nil {
		c.Secret = s.Secret()
	}
	switch {
	case c.MaxAge < 0 || c.Timeout < 0:
		return nil, fmt.Errorf("tiered: MaxAge and Timeout must not be negative, they are %s and %s", c.MaxAge, c.Timeout)
	case len(c.Secret) < 16:
		return nil, errors.New("tiered: the back store keeps no secret: set Config.Secret to at least 16 random bytes")
	}
	s.front = newFront(frontStore, c, func() time.Time { return idem.StoreNow(back) })
	return s, nil
}

// Unwrap returns the back store, for diagnostics. Records must be written through s.
func (s *Store) Unwrap() []idem.Store { return []idem.Store{s.back} }

// Get implements idem.Store.
func (s *Store) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	if err := key.Validate(); err != nil {
		return idem.Record{}, err
	}
	rec, found := s.front.find(ctx, key)
	if found == copied {
		return rec, nil
	}
	asked := s.front.now()
	rec, err := s.back.Get(ctx, key)
	if err == nil && found == nothing {
		s.front.add(ctx, rec, asked)
	}
	return rec, err
}

// Create implements idem.Store. It needs no block: under a key that is free there was nothing to copy, or its
// deletion has left one, or it has expired, which readers of a copy see themselves.
func (s *Store) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	stored, err := s.back.Create(ctx, rec)
	if err == nil {
		s.claims.note(stored)
	}
	return stored, err
}

// Swap implements idem.Store.
func (s *Store) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	asked := s.front.now()
	stored, claimed, err := s.swap(ctx, version, rec, s.back.Swap)
	if err == nil && claimed {
		s.front.add(ctx, stored, asked)
	}
	return stored, err
}

// SwapRelaxed implements idem.RelaxedStore. It adds no copy, because nobody may read what is not yet durable. If the
// back store cannot do it, it is Swap.
func (s *Store) SwapRelaxed(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	relaxed, ok := s.back.(idem.RelaxedStore)
	if !ok {
		return s.Swap(ctx, version, rec)
	}
	stored, _, err := s.swap(ctx, version, rec, relaxed.SwapRelaxed)
	return stored, err
}

// swap reports also whether it was a claim of this process that was replaced.
func (s *Store) swap(ctx context.Context, version uint64, rec idem.Record, write func(context.Context, uint64, idem.Record) (idem.Record, error)) (stored idem.Record, claimed bool, err error) {
	if err := rec.Validate(); err != nil {
		return idem.Record{}, false, err
	}
	claimed, err = s.change(ctx, rec.Key, version, func() (err error) {
		stored, err = write(ctx, version, rec)
		return err
	})
	if err == nil {
		s.claims.note(stored)
	}
	return stored, claimed, err
}

// Delete implements idem.Store.
func (s *Store) Delete(ctx context.Context, key idem.Key, version uint64) error {
	if err := key.Validate(); err != nil {
		return err
	}
	_, err := s.change(ctx, key, version, func() error { return s.back.Delete(ctx, key, version) })
	return err
}

// change blocks copies of a version, unless it is a claim, and then has the back store replace or remove it.
func (s *Store) change(ctx context.Context, key idem.Key, version uint64, write func() error) (claimed bool, err error) {
	if s.claims.take(key, version) {
		return true, write()
	}
	began := s.front.now()
	failure := s.front.block(ctx, key)
	if err := ctx.Err(); err != nil {
		return false, err
	}
	err = write()
	if took := s.front.now().Sub(began); failure == nil && took >= s.front.maxAge {
		failure = fmt.Errorf("changing %q took the back store %s", key.String(), took)
	}
	if failure != nil {
		s.front.doubt(failure) // a copy of the old record may be there, or still be made
	}
	return false, err
}

// Scan implements idem.Store. The back store answers it.
func (s *Store) Scan(ctx context.Context, q idem.Query) iter.Seq2[idem.Record, error] {
	return s.back.Scan(ctx, q)
}

// Expire implements idem.Store. It removes all expired copies too, and does not count them.
func (s *Store) Expire(ctx context.Context, limit int) (int, error) {
	s.front.expire(ctx, limit)
	return s.back.Expire(ctx, limit)
}
