package idemredis

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redis/rueidis"
)

// checkSettings rejects servers that evict records or lose them in a crash, unless that is
// accepted. A setting that a server withholds, as some hosted ones do, stays unchecked.
func (s *Store) checkSettings(ctx context.Context) error {
	for address, node := range s.client.Nodes() {
		info, err := s.infoOf(ctx, node)
		if err != nil {
			s.config.Logger.Warn("idemredis: the settings of a server could not be checked", "server", address, "error", err)
			continue
		}
		policy := infoField(info, "maxmemory_policy")
		if policy != "" && policy != "noeviction" && !s.config.AcceptLoss {
			return fmt.Errorf("%w: server %s has maxmemory-policy %s, so that keys in use would run again when its memory is full: set it to noeviction",
				ErrUnsafe, address, policy)
		}
		if loss := s.unacceptedCrashLoss(ctx, node, info); loss != "" {
			return fmt.Errorf("%w: server %s %s", ErrUnsafe, address, loss)
		}
	}
	return nil
}

// infoOf returns what the server says of itself.
func (s *Store) infoOf(ctx context.Context, node rueidis.Client) (info string, err error) {
	_, err = s.within(ctx, func(ctx context.Context) (err error) {
		info, err = node.Do(ctx, node.B().Info().Build()).ToString()
		return err
	})
	return info, err
}

// settings returns configuration parameters, without those that the server withholds. It logs any
// other reason why they are missing.
func (s *Store) settings(ctx context.Context, node rueidis.Client, names ...string) (values map[string]string) {
	_, err := s.within(ctx, func(ctx context.Context) (err error) {
		values, err = node.Do(ctx, node.B().ConfigGet().Parameter(names...).Build()).AsStrMap()
		return err
	})
	if refusal := new(rueidis.RedisError); err != nil && !errors.As(err, &refusal) {
		s.config.Logger.Warn("idemredis: the settings of a server could not be checked", "error", err)
	}
	return values
}

// infoField returns the value of a line of INFO, or "".
func infoField(info, name string) string {
	_, rest, _ := strings.Cut("\n"+info, "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}
