package idempg

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// health is what the server says of itself and of the table of records.
type health struct {
	Fsync, Autovacuum string
	Standby, ReadOnly bool
	Behind            int64    // bytes, of the standby that is furthest behind
	Hidden            bool     // there is a standby, and this role may not see how far it has come
	Unindexed         []string // columns that need an index and have no valid one
	Live, Dead        int64    // rows, as the server estimates
}

const healthQuery = `SELECT current_setting('fsync'), current_setting('autovacuum'),
	pg_is_in_recovery(), current_setting('transaction_read_only')::boolean,
	CASE WHEN pg_is_in_recovery() THEN 0 ELSE (
		SELECT coalesce(max(pg_wal_lsn_diff(pg_current_wal_lsn(), flush_lsn)), 0)::bigint FROM pg_stat_replication
	) END,
	NOT pg_has_role('pg_read_all_stats', 'USAGE') AND EXISTS (SELECT FROM pg_stat_replication),
	ARRAY(SELECT needed FROM unnest('{key,sweep_at}'::text[]) AS needed WHERE NOT EXISTS (
		SELECT FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0]
		WHERE indrelid = 'idem.records'::regclass AND indisvalid AND attname = needed
	)),
	n_live_tup, n_dead_tup
FROM pg_stat_all_tables WHERE relid = 'idem.records'::regclass`

// manyDead is from how many dead rows on it matters that they outnumber the others.
const manyDead = 100_000

// Warnings returns what a person should know of the server as it is now: settings that lose records, a table that grows or
// has lost an index, a standby that is behind, a missing session. idemctl doctor shows them.
func (s *Store) Warnings(ctx context.Context) []string {
	var now health
	if err := s.ask(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
		rows, err := conn.Query(ctx, inSchema(s.config.Schema, healthQuery))
		if err != nil {
			return err
		}
		now, err = pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[health])
		return err
	}); err != nil {
		return []string{fmt.Sprintf("PostgreSQL does not answer: %v", err)}
	}
	found := now.warnings()
	if !s.session.connected.Load() && !s.session.forgone() && !now.ReadOnly {
		found = append(found, "this process has no session at PostgreSQL: only leases can detect that it died. Its log has the cause")
	}
	return found
}

func (h *health) warnings() (found []string) {
	if h.Standby {
		found = append(found, "PostgreSQL "+staleWarning)
	} else if h.ReadOnly {
		found = append(found, "PostgreSQL has default_transaction_read_only on: it accepts no claims or changes. Turn it off, or connect to the primary")
	}
	if h.Fsync == "off" {
		found = append(found, "PostgreSQL has fsync off: a crash of its machine can lose keys that were used, or the whole database. Set it to on")
	}
	if h.Autovacuum == "off" {
		found = append(found, "PostgreSQL has autovacuum off: the table of records grows indefinitely. Set it to on")
	}
	if h.Behind > 16<<20 { // one file of the log
		found = append(found, fmt.Sprintf("a standby of PostgreSQL is %d MiB behind: if it takes over now, the last keys are new", h.Behind>>20))
	}
	if h.Hidden {
		found = append(found, "PostgreSQL does not tell this role how far its standbys are behind: grant it pg_read_all_stats")
	}
	for _, column := range h.Unindexed {
		found = append(found, fmt.Sprintf("the table of records has no valid index on %s, without which calls fail or read all of it: "+
			"REINDEX one that is invalid, create one that is missing as SchemaFiles does", column))
	}
	if h.Dead > manyDead && h.Dead > h.Live {
		found = append(found, fmt.Sprintf("the table of records has %d dead rows and %d live rows, and grows: look in pg_stat_activity, "+
			"pg_prepared_xacts and pg_replication_slots for what keeps autovacuum from removing them", h.Dead, h.Live))
	}
	return found
}
