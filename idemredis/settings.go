package idemredis

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redis/rueidis"
)

// checkSettings rejects servers that evict records or lose them in a crash, unless that is
// accepted. Every primary must answer. A replica that does not is logged.
func (s *Store) checkSettings(ctx context.Context) error {
	if s.config.AcceptLoss {
		return nil
	}
	nodes := s.client.Nodes()
	if len(nodes) == 1 && s.client.Mode() != rueidis.ClientModeCluster {
		for address := range nodes {
			return s.checkServer(ctx, address, s.client) // unlike its node, the client follows a failover
		}
	}
	var checked []rueidis.Client
	var failures []error
	for address, node := range nodes {
		switch err := s.checkServer(ctx, address, node); {
		case err == nil:
			checked = append(checked, node)
		case errors.Is(err, ErrUnsafe):
			return err
		default:
			failures = append(failures, err)
		}
	}
	if failures != nil && !s.primariesPass(ctx, checked) {
		return errors.Join(failures...)
	}
	for _, err := range failures {
		s.config.Logger.Warn("idemredis: the settings of a replica could not be checked", "error", err)
	}
	return nil
}

// checkServer returns ErrUnsafe for a wrong setting, and another error if it cannot find out.
func (s *Store) checkServer(ctx context.Context, address string, node rueidis.Client) error {
	info, err := s.infoOf(ctx, node)
	if err != nil {
		return fmt.Errorf("check the settings of server %s with INFO: %w", address, withRemedy(err))
	}
	if policy := infoField(info, "maxmemory_policy"); policy != "" && policy != "noeviction" {
		return fmt.Errorf("%w: server %s has maxmemory-policy %s, so that keys in use would run again when its memory is full: set it to noeviction",
			ErrUnsafe, address, policy)
	}
	loss, err := s.unacceptedCrashLoss(ctx, node, info)
	if loss != "" {
		return fmt.Errorf("%w: server %s %s", ErrUnsafe, address, loss)
	}
	if err != nil {
		return fmt.Errorf("check the settings of server %s with CONFIG GET: %w", address, withRemedy(err))
	}
	return nil
}

// primariesPass reports whether every server that takes writes is known to be safe, given the nodes
// that have passed. A Cluster's nodes are compared by ID, because one can have several addresses.
func (s *Store) primariesPass(ctx context.Context, checked []rueidis.Client) bool {
	if s.client.Mode() != rueidis.ClientModeCluster {
		return s.checkServer(ctx, "", s.client) == nil
	}
	passed, primaries := make(map[string]bool), make(map[string]bool)
	for _, node := range checked {
		list, err := s.textOf(ctx, node, "CLUSTER", "NODES")
		if err != nil {
			continue
		}
		for line := range strings.Lines(strings.TrimPrefix(list, "txt:")) { // the client keeps RESP3's format tag
			fields := strings.Fields(line) // ID, address, flags, five more, and then the slots of a primary
			if len(fields) > 2 && strings.Contains(fields[2], "myself") {
				passed[fields[0]] = true
			}
			if len(fields) > 8 {
				primaries[fields[0]] = true
			}
		}
	}
	for id := range primaries {
		if !passed[id] {
			return false
		}
	}
	return len(primaries) > 0
}

// infoOf returns what the server says of itself.
func (s *Store) infoOf(ctx context.Context, node rueidis.Client) (string, error) {
	return s.textOf(ctx, node, "INFO")
}

func (s *Store) textOf(ctx context.Context, node rueidis.Client, command ...string) (text string, err error) {
	_, err = s.within(ctx, func(ctx context.Context) (err error) {
		text, err = node.Do(ctx, node.B().Arbitrary(command...).Build()).ToString() // Arbitrary: see read
		return err
	})
	return text, err
}

// settings returns configuration parameters, without those that the server withholds.
func (s *Store) settings(ctx context.Context, node rueidis.Client, names ...string) (values map[string]string, err error) {
	_, err = s.within(ctx, func(ctx context.Context) (err error) {
		values, err = node.Do(ctx, node.B().Arbitrary("CONFIG", "GET").Args(names...).Build()).AsStrMap()
		return err
	})
	if refusesConfig(err) {
		return nil, nil
	}
	return values, err
}

// refusesConfig reports whether the server has refused CONFIG GET itself. An ACL answers NOPERM. A
// server or provider without the command answers ERR, in its own words, but names what it refuses.
func refusesConfig(err error) bool {
	answer, ok := rueidis.IsRedisErr(err)
	if !ok {
		return false
	}
	text := strings.ToLower(answer.Error())
	return answerBegins(err, "NOPERM") || strings.Contains(text, "config") || strings.Contains(text, "command")
}

// infoField returns the value of a line of INFO, or "".
func infoField(info, name string) string {
	_, rest, _ := strings.Cut("\n"+info, "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}
