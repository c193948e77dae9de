package idemredis

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/rueidis"
)

// Warnings returns what a person should know of the servers as they are now: settings that lose records, a disk that takes
// nothing, replicas that are behind, a memory that is almost full. idemctl doctor shows them.
func (s *Store) Warnings(ctx context.Context) []string {
	var found []string
	answered := false
	for address, node := range s.client.Nodes() {
		info, err := s.infoOf(ctx, node)
		if err != nil {
			found = append(found, fmt.Sprintf("redis %s does not answer: %v", address, err))
			continue
		}
		answered = true
		for _, warning := range s.warningsOf(ctx, node, info) {
			found = append(found, fmt.Sprintf("redis %s %s", address, warning))
		}
	}
	if replica, _, _ := s.role(ctx); replica { // an error is reported above
		found = append(found, "redis "+replicaWarning)
	}
	if answered {
		found = append(found, s.channelWarning(ctx)...)
	}
	slices.Sort(found) // the nodes come in any order
	return found
}

// Unfit reports whether the store only reads, because Config.ReadIfUnfit has admitted a server on
// which no work can run. Warnings gives the reason.
func (s *Store) Unfit() bool { return s.unfit != nil }

// channelWarning returns a warning if the user may not publish changes. It publishes an empty
// message, which names no key.
func (s *Store) channelWarning(ctx context.Context) []string {
	var answers []rueidis.RedisResult
	_, err := s.within(ctx, func(ctx context.Context) error {
		probes := make([]rueidis.Completed, len(s.parts))
		for i := range s.parts {
			probes[i] = s.read(s.publish, s.parts[i].changes, "")
		}
		answers = s.client.DoMulti(ctx, probes...)
		return nil
	})
	if err != nil || !slices.ContainsFunc(answers, func(a rueidis.RedisResult) bool { return answerBegins(a.Error(), "NOPERM") }) {
		return nil
	}
	return []string{fmt.Sprintf("redis does not let this user announce changes: waiting callers poll, and other processes can briefly "+
		"replay a purged result. Add the ACL rules &{%s* +@pubsub", s.config.Prefix)}
}

// Notes returns the reasons why a failover or a crash can lose acknowledged work. Unlike Warnings,
// they may be a deliberate choice. idemctl doctor shows them.
func (s *Store) Notes(ctx context.Context) (found []string) {
	if s.config.AcceptLoss {
		return nil
	}
	for address, node := range s.client.Nodes() {
		info, err := s.infoOf(ctx, node)
		if err != nil {
			continue // Warnings reports it
		}
		if s.config.AcceptCrashLoss {
			if loss, _ := s.crashLoss(ctx, node, info); loss != "" { // the loss is accepted, whatever the settings are
				found = append(found, fmt.Sprintf("Redis %s %s", address, loss))
			}
		}
		if there := infoNumber(info, "connected_slaves"); infoField(info, "role") == "master" && there > int64(s.replicas) {
			found = append(found, fmt.Sprintf("A failover can lose acknowledged work: writes wait for %d of the %d replicas of redis %s. "+
				"Raise that number (replicas in a URL), or shut the primary down for a planned failover instead of forcing one", s.replicas, there, address))
		}
	}
	slices.Sort(found)
	return found
}

func (s *Store) warningsOf(ctx context.Context, node rueidis.Client, info string) (found []string) {
	if policy := infoField(info, "maxmemory_policy"); policy != "" && policy != "noeviction" {
		found = append(found, "has maxmemory-policy "+policy+": keys in use run again when its memory is full. Set it to noeviction")
	}
	if warning, err := s.unacceptedCrashLoss(ctx, node, info); warning != "" {
		found = append(found, warning)
	} else if err != nil {
		found = append(found, fmt.Sprintf("does not answer CONFIG GET: %v", err))
	}
	if infoField(info, "aof_last_write_status") == "err" || infoField(info, "rdb_last_bgsave_status") == "err" {
		found = append(found, "cannot write its file: see its log, and the space on its disk")
	}
	used, limit := infoNumber(info, "used_memory"), infoNumber(info, "maxmemory")
	if limit > 0 && used > limit/10*9 {
		found = append(found, fmt.Sprintf("uses %d of %d bytes: when its memory is full new keys are rejected. Raise maxmemory", used, limit))
	}
	if infoField(info, "role") != "master" {
		return found
	}
	if there := infoNumber(info, "connected_slaves"); there < int64(s.replicas) {
		found = append(found, fmt.Sprintf("has %d replicas, and Config.Replicas waits for %d (replicas in a URL): calls fail. "+
			"Restore the missing nodes, or lower that number", there, s.replicas))
	} else if s.config.Replicas < s.replicas {
		found = append(found, fmt.Sprintf("had fewer than %d replicas that confirm writes: calls fail. Restore the replicas", s.replicas))
	}
	if good := infoField(info, "min_slaves_good_slaves"); good != "" { // present only with min-replicas-to-write
		values, _ := s.settings(ctx, node, "min-replicas-to-write") // it is at least 1
		if needed, _ := strconv.ParseInt(values["min-replicas-to-write"], 10, 64); infoNumber(info, "min_slaves_good_slaves") < max(needed, 1) {
			found = append(found, "has "+good+" usable replicas, fewer than min-replicas-to-write: writes fail. Restore the replicas")
		}
	}
	for n := range infoNumber(info, "connected_slaves") {
		replica := infoField(info, fmt.Sprintf("slave%d", n)) // ip=10.0.0.7,port=6379,state=online,offset=5,lag=1
		_, text, _ := strings.Cut(replica, ",lag=")
		text, _, _ = strings.Cut(text, ",")
		if lag, err := strconv.Atoi(text); err == nil && lag > 10 {
			found = append(found, fmt.Sprintf("has not heard of its replica %s for %d seconds: a failover would lose what came since", replica, lag))
		}
	}
	return found
}

func infoNumber(info, name string) int64 {
	n, _ := strconv.ParseInt(infoField(info, name), 10, 64) // 0 where the server does not tell
	return n
}
