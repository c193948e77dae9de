package idempg

import (
	"bytes"
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem"
)

// writeRecord is write for a change that stores rec. The guard retries an outcome but not a claim, so if a failover within
// Config.Timeout has cut off a claim, writeRecord completes it on the new primary.
func (s *Store) writeRecord(ctx context.Context, rec *idem.Record, c *change) outcome {
	if len(s.primary.hosts.addresses) == 1 || rec.State != idem.Processing {
		return s.write(ctx, c)
	}
	limited, cancel := context.WithTimeout(ctx, s.config.Timeout)
	defer cancel()
	chosen := s.primary.hosts.current()
	first := s.write(ctx, c)
	if !first.isUnknown() {
		return first
	}
	select {
	case <-chosen.over.Done():
	case <-limited.Done():
		return first
	case <-s.closed:
		return first
	}
	// The pool may have sent the first try to the new primary, where no read sees it until it commits. A second try waits for that.
	second := s.write(limited, &change{sql: c.sql, key: c.key, args: c.args, data: c.data, newKey: c.newKey})
	switch {
	case second.err == nil && second.current == nil:
		return second
	case second.err != nil && !errors.Is(second.err, pgx.ErrNoRows):
		return first
	}
	var version uint64
	var data bytea
	err := s.ask(limited, func(ctx context.Context, conn *pgxpool.Conn) error {
		return conn.QueryRow(ctx, s.sql.settled, c.key).Scan(&version, &data) // its lock waits for the standbys
	})
	switch {
	case err == nil && bytes.Equal(data, c.data): // no other attempt has that owner
		return outcome{version: version}
	case err == nil, errors.Is(err, pgx.ErrNoRows):
		return outcome{err: pgx.ErrNoRows} // the caller reads the key and tries again
	}
	return first
}

// isUnknown reports whether the change was sent and the server did not answer.
func (o *outcome) isUnknown() bool {
	code := codeOf(o.err)
	return o.open && o.err != nil && !errors.Is(o.err, pgx.ErrNoRows) && (code == "" || isDismissal(code))
}
