package idemredis

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem/internal/core/retry"
)

// membership is what a process knows of the store that it works on. Both are made when a store begins. Every
// partition carries the epoch, so that a write to one that was emptied since, or replaced, is refused.
type membership struct {
	epoch  string
	secret []byte
	parts  int
}

// joinScript returns epoch, secret, the number of partitions and whether all have begun, and the server's time.
//
//	KEYS  1 about the store       ARGV  1 epoch  2 secret  3 number of partitions, all for a new one
var joinScript = newScript(`
if redis.call('EXISTS', KEYS[1]) == 0 then
  redis.call('HSET', KEYS[1], 'epoch', ARGV[1], 'secret', ARGV[2], 'partitions', ARGV[3])
end
local about = redis.call('HMGET', KEYS[1], 'epoch', 'secret', 'partitions', 'complete')
local clock = redis.call('TIME')
return {about[1], about[2], about[3], about[4] and 1 or 0, clock[1] * 1000000 + clock[2]}
`)

// beginScript makes the partition one of the epoch. Its versions go on.
//
//	KEYS  1 state       ARGV  1 epoch
var beginScript = newScript(`
redis.call('SET', KEYS[1], ARGV[1] .. string.sub(redis.call('GET', KEYS[1]) or '', 17))
return 1
`)

func (s *Store) aboutKey() string { return "{" + s.config.Prefix + "}about" }

// join learns what there is to know of the store, and begins what of it is not there. secret is for a new one.
func (s *Store) join(ctx context.Context, secret string) (*membership, error) {
	about := s.aboutKey()
	sent := time.Now()
	answer, err := s.run(ctx, joinScript, []string{about}, []string{randomHex(8), secret, strconv.Itoa(partitionCount(s.client))})
	if err != nil {
		return nil, err
	}
	fields, err := answer.ToArray()
	if err != nil || len(fields) != 5 {
		return nil, errors.Join(fmt.Errorf("the key %q holds something else", about), err)
	}
	epoch, epochErr := fields[0].ToString()
	found, secretErr := fields[1].ToString()
	parts, partsErr := fields[2].AsInt64()
	complete, completeErr := fields[3].AsInt64()
	now, nowErr := fields[4].AsInt64()
	if err := errors.Join(epochErr, secretErr, partsErr, completeErr, nowErr); err != nil || len(epoch) != 16 || parts < 1 || parts > 1<<14 {
		return nil, errors.Join(fmt.Errorf("the key %q holds something else", about), err)
	}
	s.clock.Learn(time.UnixMicro(now), sent)
	if s.parts == nil {
		s.parts = s.newPartitions(int(parts))
	}
	if err := s.begin(ctx, epoch, complete == 1); err != nil {
		return nil, err
	}
	if complete == 0 {
		_, err = s.ask(ctx, about, func() rueidis.Completed {
			return s.client.B().Hset().Key(about).FieldValue().FieldValue("complete", "1").Build()
		})
	}
	return &membership{epoch, []byte(found), int(parts)}, err
}

// begin gives the epoch to every partition that does not have it. In a store that was complete such a partition has lost its
// records, and one of another epoch has lost the secret that they are keyed with.
func (s *Store) begin(ctx context.Context, epoch string, complete bool) error {
	states, err := s.askAll(ctx, func() (gets []rueidis.Completed) {
		for i := range s.parts {
			gets = append(gets, s.read("GET", s.parts[i].state))
		}
		return gets
	})
	if err != nil {
		return err
	}
	var others []*partition
	lost := 0
	for i := range s.parts {
		state, _ := states[i].ToString() // "" for none
		s.parts[i].learnLists(state)
		if len(state) >= 16 && state[:16] == epoch {
			continue
		}
		others = append(others, &s.parts[i])
		if complete || state != "" {
			lost++
		}
	}
	if lost > 0 {
		if err := s.loss(fmt.Sprintf("%d of %d partitions", lost, len(s.parts))); err != nil {
			return err
		}
	}
	for _, part := range others {
		if _, err := s.run(ctx, beginScript, []string{part.state}, []string{epoch}); err != nil {
			return err
		}
	}
	return nil
}

// loss tells of lost records: as an error, or as a warning if the store may go on.
func (s *Store) loss(what string) error {
	if !s.config.AcceptLoss {
		return retry.Never(fmt.Errorf("%w (%s): keys that were used may run again. Restore the server's data, or start afresh with another prefix", ErrLost, what))
	}
	s.config.Logger.Warn("idemredis: redis has lost records, keys that were used may run again", "prefix", s.config.Prefix, "lost", what)
	return nil
}

// rejoin goes on after a write has met a partition that is not of the store which the process has joined, if it may.
func (s *Store) rejoin(ctx context.Context, was *membership) error {
	s.joining.Lock()
	defer s.joining.Unlock()
	if s.joined.Load() != was {
		return nil // another call has been here
	}
	if err := s.loss("flushed, or started without its data"); err != nil {
		return err
	}
	member, err := s.join(ctx, string(was.secret))
	if err != nil {
		return fmt.Errorf("join the store again: %w", err)
	}
	if string(member.secret) != string(was.secret) || member.parts != was.parts { // guards keep the secret that they were made with
		return retry.Never(fmt.Errorf("%w: another process has begun a new store: open it again", ErrLost))
	}
	s.joined.Store(member)
	return nil
}

func randomHex(bytes int) string {
	b := make([]byte, bytes)
	rand.Read(b) // never fails: crypto/rand aborts the process instead
	return hex.EncodeToString(b)
}
