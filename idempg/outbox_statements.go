package idempg

// outboxStatements are the texts of what an outbox and its relay run, for one schema.
type outboxStatements struct {
	add, list, listParked, stats, used, lockParked, retry, drop  string
	lockWaiting, dropWaiting, hasRelay                           string
	register, sweep, leave, listen, kinds                        string
	heads, take, load, suspect, remove, keep, fail, free, expire string
}

const (
	waiting = ` published_at IS NULL AND parked_at IS NULL `
	// columns are those that scanEvent reads.
	columns = ` number, id, aggregatetype, aggregateid, type, payload, headers, traceid, timestamptz_send(created),
	attempts, outages, last_error, suspect, timestamptz_send(parked_at) `
	// listening is the lock of a relay that has nothing to do and wants to be told of new events.
	listening = `('idem.outbox'::regclass::oid::bigint + 7234017283807600000)`
)

// aggregateLock is the number that stands for the aggregate of a row. That of the table outbox is held by a transaction
// that has appended to the aggregate, that of outbox_relays by the relay that publishes its events.
func aggregateLock(table string) string {
	return `hashtextextended(aggregatetype || E'\n' || aggregateid COLLATE "C", 'idem.` + table + `'::regclass::oid::bigint)`
}

func outboxStatementsFor(schema string) outboxStatements {
	s := outboxStatements{
		// The locks make the order of the numbers that of the commits, for each aggregate. A relay that listens is notified; others
		// look for themselves: the server lets transactions that notify commit only one after the other.
		add: `WITH events AS MATERIALIZED (
	SELECT * FROM unnest($1::text[], $2::text[], $3::text[], $4::text[], $5::bytea[], $6::text[], $7::text[], $8::timestamptz[])
	WITH ORDINALITY AS e (id, aggregatetype, aggregateid, type, payload, headers, traceid, created, place)
), locked AS MATERIALIZED (
	SELECT count(pg_advisory_xact_lock(key)) FROM (SELECT DISTINCT ` + aggregateLock("outbox") + ` AS key FROM events ORDER BY key) AS keys
), told AS MATERIALIZED (
	SELECT count(pg_notify($9::text, '')) FROM (SELECT WHERE NOT pg_try_advisory_xact_lock_shared(` + listening + `)) AS somebody
)
INSERT INTO idem.outbox (id, aggregatetype, aggregateid, type, payload, headers, traceid, created)
SELECT id, aggregatetype, aggregateid, type, payload, headers::jsonb, traceid, created FROM locked, told, events ORDER BY place`,

		list:       `SELECT` + columns + `FROM idem.outbox WHERE` + waiting + `AND number > $1::bigint ORDER BY number LIMIT $2::bigint`,
		listParked: `SELECT` + columns + `FROM idem.outbox WHERE parked_at IS NOT NULL AND (id, number) > ($1::text, $2::bigint) ORDER BY id, number LIMIT $3::bigint`,

		stats: `SELECT depth, timestamptz_send(oldest),
	coalesce(greatest(extract(epoch FROM clock_timestamp() - oldest), 0), 0)::float8,
	coalesce((SELECT last_error FROM idem.outbox WHERE number = failing), ''),
	(SELECT count(*) FROM idem.outbox WHERE parked_at IS NOT NULL),
	(SELECT coalesce(sum(published), 0)::bigint FROM idem.outbox_relays), (SELECT coalesce(sum(failed), 0)::bigint FROM idem.outbox_relays)
FROM (
	SELECT count(*) AS depth, min(created) AS oldest, min(number) FILTER (WHERE last_error <> '') AS failing FROM idem.outbox WHERE` + waiting + `
) AS backlog`,
		// A relay holds the lock of its id for as long as it is connected.
		hasRelay: `SELECT EXISTS (SELECT FROM idem.outbox_relays JOIN pg_locks ON (classid::bigint << 32 | objid::bigint) = id
	WHERE id <> 0 AND locktype = 'advisory' AND objsubid = 1 AND granted)`,
		used: `SELECT EXISTS (SELECT FROM idem.outbox) OR EXISTS (SELECT FROM idem.outbox_relays)`,

		lockParked: `SELECT pg_advisory_xact_lock(key) FROM (
	SELECT DISTINCT ` + aggregateLock("outbox") + ` AS key FROM idem.outbox WHERE id = $1::text AND parked_at IS NOT NULL ORDER BY key
) AS keys`,
		retry: `WITH told AS MATERIALIZED (SELECT pg_notify($2::text, ''))
UPDATE idem.outbox SET number = nextval(pg_get_serial_sequence('idem.outbox', 'number')),
	attempts = 0, outages = 0, last_error = NULL, retry_at = NULL, suspect = false, parked_at = NULL
FROM told WHERE id = $1::text AND parked_at IS NOT NULL`,
		drop: `DELETE FROM idem.outbox WHERE id = $1::text AND parked_at IS NOT NULL`,

		// A relay holds this lock as long as it has events of the aggregate in memory.
		lockWaiting: `SELECT pg_advisory_xact_lock(` + aggregateLock("outbox_relays") + `) FROM idem.outbox
WHERE` + waiting + `AND id = $1::text AND number = $2::bigint`,
		dropWaiting: `WITH told AS MATERIALIZED (SELECT pg_notify($3::text, ''))
DELETE FROM idem.outbox USING told WHERE` + waiting + `AND id = $1::text AND number = $2::bigint`,

		register: `WITH alone AS MATERIALIZED (SELECT pg_advisory_lock($1::bigint))
INSERT INTO idem.outbox_relays (id) SELECT $1::bigint FROM alone`,

		// What a relay had when it died may be what it has died of.
		sweep: `WITH dead AS (
	DELETE FROM idem.outbox_relays WHERE id <> 0 AND id <> $1::bigint AND pg_try_advisory_xact_lock(id) RETURNING in_flight, published, failed
), counted AS (
	INSERT INTO idem.outbox_relays AS r (id, published, failed) SELECT 0, sum(published), sum(failed) FROM dead HAVING count(*) > 0
	ON CONFLICT (id) DO UPDATE SET published = r.published + EXCLUDED.published, failed = r.failed + EXCLUDED.failed
)
UPDATE idem.outbox SET suspect = true WHERE` + waiting + `AND number = ANY (SELECT unnest(in_flight) FROM dead)`,

		leave: `WITH gone AS (
	DELETE FROM idem.outbox_relays WHERE id = $1::bigint RETURNING published, failed
)
INSERT INTO idem.outbox_relays AS r (id, published, failed) SELECT 0, published, failed FROM gone
ON CONFLICT (id) DO UPDATE SET published = r.published + EXCLUDED.published, failed = r.failed + EXCLUDED.failed`,

		listen: `SELECT pg_try_advisory_lock(` + listening + `), ` + listening,

		// The aggregate types that have events. It jumps from type to type.
		kinds: `WITH RECURSIVE kinds AS (
	(SELECT aggregatetype FROM idem.outbox WHERE` + waiting + `ORDER BY aggregatetype LIMIT 1)
	UNION ALL
	SELECT next.* FROM kinds AS k CROSS JOIN LATERAL (
		SELECT aggregatetype FROM idem.outbox WHERE` + waiting + `AND aggregatetype > k.aggregatetype ORDER BY aggregatetype LIMIT 1
	) AS next
)
SELECT aggregatetype FROM kinds`,

		// The first event of each aggregate of a type, from one on. It jumps from aggregate to aggregate, however many events they have.
		heads: `WITH RECURSIVE heads AS (
	(SELECT aggregatetype, aggregateid, retry_at, attempts FROM idem.outbox
	WHERE` + waiting + `AND aggregatetype = $1::text AND aggregateid >= $2::text
	ORDER BY aggregateid, number LIMIT 1)
	UNION ALL
	SELECT next.* FROM heads AS h CROSS JOIN LATERAL (
		SELECT aggregatetype, aggregateid, retry_at, attempts FROM idem.outbox
		WHERE` + waiting + `AND aggregatetype = $1::text AND aggregateid > h.aggregateid
		ORDER BY aggregateid, number LIMIT 1
	) AS next
)
SELECT aggregateid, ` + aggregateLock("outbox_relays") + `,
	coalesce(extract(epoch FROM retry_at - clock_timestamp()), 0)::float8, attempts
FROM heads LIMIT $3::bigint`,

		take: `SELECT key FROM unnest($1::bigint[]) AS key WHERE pg_try_advisory_lock(key)`,

		// It must be sent after take has returned, to see what others have done before they let go.
		load: `WITH loaded AS MATERIALIZED (
	SELECT first.*, sum(coalesce(octet_length(payload), 0)) OVER (PARTITION BY a.place ORDER BY number) - coalesce(octet_length(payload), 0) AS before
	FROM unnest($1::text[], $2::text[]) WITH ORDINALITY AS a (kind, name, place)
	CROSS JOIN LATERAL (
		SELECT * FROM idem.outbox WHERE` + waiting + `AND aggregatetype = a.kind AND aggregateid = a.name ORDER BY number LIMIT $3::bigint
	) AS first
), noted AS (
	UPDATE idem.outbox_relays SET in_flight = $5::bigint[] || ARRAY(SELECT number FROM loaded) WHERE id = $6::bigint
)
SELECT` + columns + `FROM loaded WHERE before < $4::bigint ORDER BY number`,

		suspect: `UPDATE idem.outbox SET attempts = attempts + 1, last_error = $2::text WHERE number = $1::bigint`,

		remove: `WITH done AS (
	DELETE FROM idem.outbox WHERE number = ANY ($1::bigint[]) AND published_at IS NULL RETURNING number
)
UPDATE idem.outbox_relays SET published = published + (SELECT count(*) FROM done), failed = failed + $2::bigint, in_flight = $3::bigint[]
WHERE id = $4::bigint`,
		keep: `WITH done AS (
	UPDATE idem.outbox SET published_at = clock_timestamp() WHERE number = ANY ($1::bigint[]) AND published_at IS NULL RETURNING number
)
UPDATE idem.outbox_relays SET published = published + (SELECT count(*) FROM done), failed = failed + $2::bigint, in_flight = $3::bigint[]
WHERE id = $4::bigint`,

		fail: `UPDATE idem.outbox AS o SET attempts = f.attempts, outages = f.outages, last_error = f.error, suspect = false,
	retry_at = clock_timestamp() + f.pause * interval '1 second', parked_at = CASE WHEN f.parked THEN clock_timestamp() END
FROM unnest($1::bigint[], $2::integer[], $3::integer[], $4::text[], $5::float8[], $6::boolean[]) AS f (number, attempts, outages, error, pause, parked)
WHERE o.number = f.number AND` + waiting,

		free: `SELECT count(pg_advisory_unlock(key)) FROM unnest($1::bigint[]) AS key`,

		expire: `DELETE FROM idem.outbox WHERE number = ANY (ARRAY(
	SELECT number FROM idem.outbox WHERE published_at < clock_timestamp() - $1::float8 * interval '1 second'
	ORDER BY published_at LIMIT $2::bigint FOR UPDATE SKIP LOCKED
))`,
	}
	for _, text := range []*string{
		&s.hasRelay, &s.add, &s.list, &s.listParked, &s.stats, &s.used, &s.lockParked, &s.retry, &s.drop, &s.register, &s.sweep, &s.leave, &s.listen,
		&s.kinds, &s.lockWaiting, &s.dropWaiting, &s.heads, &s.take, &s.load, &s.suspect, &s.remove, &s.keep, &s.fail, &s.free, &s.expire,
	} {
		*text = inSchema(schema, *text)
	}
	return s
}
