package idemredis

import (
	"context"
	"fmt"

	"github.com/redis/rueidis"
)

// replicaWarning describes what reading from a replica means.
const replicaWarning = "is a replica: its records may be stale, and it accepts no claims or changes. Connect to the primary"

// probeScript does nothing. Its first line declares that it may write, so a server that rejects all writes rejects it too.
var probeScript = newScript(`#!lua flags=allow-oom
return 1
`)

// checkRole reports whether the server only answers reads for now, and warns if it is a replica. It rejects a writable replica, whose
// claims the primary would never see.
func (s *Store) checkRole(ctx context.Context) (readOnly bool, err error) {
	switch replica, writable, err := s.role(ctx); {
	case err != nil && !s.config.AcceptLoss && s.unfit == nil:
		return false, fmt.Errorf("check the role of the server with INFO: %w", withRemedy(err))
	case !replica, writable && s.config.AcceptLoss:
		return s.rejectsWrites(ctx), nil
	case writable:
		return false, fmt.Errorf("%w: the server is a replica with replica-read-only no, so that keys claimed there would run again: "+
			"connect to the primary", ErrUnsafe)
	case s.config.RequirePrimary:
		_, err := s.run(ctx, probeScript, []string{s.aboutKey()}, nil) // it waits for a failover
		return false, err
	}
	s.config.Logger.Warn("idemredis: the server " + replicaWarning)
	return true, nil
}

// role describes the server that receives the store's commands. A Cluster counts as a primary, because
// its replicas redirect them.
func (s *Store) role(ctx context.Context) (replica, writable bool, _ error) {
	if s.client.Mode() == rueidis.ClientModeCluster {
		return false, false, nil
	}
	info, err := s.textOf(ctx, s.client, "INFO", "replication")
	return infoField(info, "role") == "slave", infoField(info, "slave_read_only") == "0", err
}

// rejectsWrites reports whether a primary cannot write to its disk, or lacks the replicas that it requires.
func (s *Store) rejectsWrites(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, s.config.Timeout)
	defer cancel()
	err := s.client.Do(ctx, s.client.B().Eval().Script(probeScript.text).Numkeys(1).Key(s.aboutKey()).Build()).Error()
	return answerBegins(err, "MISCONF") || answerBegins(err, "NOREPLICAS")
}
