package idempg

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Any role may count the rows of pg_stat_replication. A logical subscriber cannot be promoted.
const replicationQuery = `SELECT current_setting('synchronous_commit'), current_setting('synchronous_standby_names'), pg_is_in_recovery(),
	EXISTS (SELECT FROM pg_stat_replication WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE active_pid = pid AND slot_type = 'logical'))`

// Notes returns the reasons why a failover can lose acknowledged work. Unlike Warnings, they may be a deliberate choice.
// idemctl doctor shows them.
func (s *Store) Notes(ctx context.Context) (found []string) {
	var commit, synchronous string
	var isStandby, hasStandby bool
	err := s.ask(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
		return conn.QueryRow(ctx, replicationQuery).Scan(&commit, &synchronous, &isStandby, &hasStandby)
	})
	if err != nil || isStandby { // Warnings reports both
		return nil
	}
	const loses = "A failover can lose acknowledged work: "
	if synchronous == "" && (hasStandby || len(s.primary.hosts.addresses) > 1) {
		found = append(found, loses+"PostgreSQL has only asynchronous standbys. Set synchronous_standby_names")
	}
	if commit == "local" || commit == "off" {
		found = append(found, loses+"PostgreSQL has synchronous_commit "+commit+", so commits wait for no standby. Set it to on")
	}
	return found
}
