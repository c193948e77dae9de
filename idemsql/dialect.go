package idemsql

import (
	"context"
	"database/sql"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// The statements that CreateTable applies, for migration tools. docs/sql.md describes the columns.
const (
	// SQLiteSchema is for SQLite 3.35 or later.
	SQLiteSchema = `CREATE TABLE IF NOT EXISTS idem_markers (
	idem_key   BLOB NOT NULL PRIMARY KEY,
	token      BLOB NOT NULL,
	expires_at INTEGER NOT NULL,
	record     BLOB NOT NULL
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS idem_markers_expiry ON idem_markers (expires_at, idem_key);`

	// MySQLSchema is for MySQL and MariaDB.
	MySQLSchema = `CREATE TABLE IF NOT EXISTS idem_markers (
	idem_key   VARBINARY(384) NOT NULL PRIMARY KEY,
	token      VARBINARY(64) NOT NULL,
	expires_at BIGINT NOT NULL,
	record     LONGBLOB NOT NULL,
	INDEX idem_markers_expiry (expires_at, idem_key)
) ENGINE = InnoDB;`

	// PostgresSchema is for PostgreSQL.
	PostgresSchema = `CREATE TABLE IF NOT EXISTS idem_markers (
	idem_key   BYTEA NOT NULL PRIMARY KEY,
	token      BYTEA NOT NULL,
	expires_at BIGINT NOT NULL,
	record     BYTEA NOT NULL
);
CREATE INDEX IF NOT EXISTS idem_markers_expiry ON idem_markers (expires_at, idem_key);`
)

// dialect is the SQL of one kind of database.
type dialect struct {
	schema   string
	now      string // the database's time in seconds since 1970
	numbered bool   // placeholders are $1, $2, …
	hexBytes bool   // binary columns are read in hexadecimal
	lockDDL  string // serializes CreateTable, where IF NOT EXISTS does not
	verify   string // counts 1 if the table is transactional and its key unique and binary; "" where claim checks enough

	claim  string // inserts the marker or locks the existing one
	read   string // returns that marker; "" if claim does
	update string
}

const (
	insert  = "INSERT INTO idem_markers (idem_key, token, record, expires_at) VALUES (?, ?, ?, {now} + ?) "
	columns = "{token}, {record}, expires_at, {now}"
	upsert  = insert + "ON CONFLICT (idem_key) DO UPDATE SET token = idem_markers.token RETURNING " + columns
)

var (
	sqlite = newDialect(dialect{schema: SQLiteSchema, now: "CAST(strftime('%s', 'now') AS INTEGER)", claim: upsert})

	postgres = newDialect(dialect{
		schema: PostgresSchema, now: "floor(extract(epoch FROM statement_timestamp()))::bigint", numbered: true, claim: upsert,
		lockDDL: "SELECT pg_advisory_xact_lock(x'6964656d73716c'::bigint);",
		// Where results arrive as text, as behind a pooler, pgx cannot read bytea_output = escape.
		hexBytes: true,
	})

	// The number of affected rows cannot identify an insert, because it depends on the connection's CLIENT_FOUND_ROWS.
	mysql = newDialect(dialect{
		schema: MySQLSchema, now: "UNIX_TIMESTAMP()",
		claim: insert + "ON DUPLICATE KEY UPDATE token = token",
		read:  "SELECT " + columns + " FROM idem_markers WHERE idem_key = ? FOR UPDATE",
		verify: `SELECT count(*) FROM information_schema.tables t, information_schema.columns c
			WHERE t.table_schema = DATABASE() AND t.table_name = 'idem_markers' AND t.engine = 'InnoDB'
			AND c.table_schema = DATABASE() AND c.table_name = 'idem_markers' AND c.column_name = 'idem_key'
			AND c.column_key = 'PRI' AND c.data_type = 'varbinary' AND c.character_maximum_length >= 384`,
	})
)

func newDialect(d dialect) *dialect {
	d.claim, d.read = d.bind(d.claim), d.bind(d.read)
	d.update = d.bind("UPDATE idem_markers SET token = ?, record = ?, expires_at = {now} + ? WHERE idem_key = ? AND token = ?")
	return &d
}

// bind translates {now}, the placeholders and the binary result columns of a statement. Those are
// written in braces, and scanned through binary.
func (d *dialect) bind(query string) string {
	for n := 1; d.numbered && strings.Contains(query, "?"); n++ {
		query = strings.Replace(query, "?", "$"+strconv.Itoa(n), 1)
	}
	for _, column := range []string{"idem_key", "token", "record"} {
		result := column
		if d.hexBytes {
			result = "encode(" + column + ", 'hex')"
		}
		query = strings.ReplaceAll(query, "{"+column+"}", result)
	}
	return strings.ReplaceAll(query, "{now}", d.now)
}

// binary returns the scan target that stores a binary result column in value.
func (d *dialect) binary(value *[]byte) sql.Scanner { return binaryColumn{value, d.hexBytes} }

type binaryColumn struct {
	value *[]byte
	isHex bool
}

// Scan implements sql.Scanner.
func (c binaryColumn) Scan(src any) error {
	var column sql.Null[[]byte]
	err := column.Scan(src)
	if err == nil && c.isHex {
		column.V, err = hex.AppendDecode(nil, column.V)
	}
	*c.value = column.V
	return err
}

// detect asks the database what it is. Unlike the driver's type, that also works through wrappers for tracing.
func detect(ctx context.Context, db *sql.DB) (*dialect, error) {
	var version string
	err := db.QueryRowContext(ctx, "SELECT version()").Scan(&version)
	switch {
	case err != nil:
		return detectSQLite(ctx, db, err)
	case strings.HasPrefix(version, "PostgreSQL "):
		return postgres, nil
	case version != "" && '0' <= version[0] && version[0] <= '9':
		return mysql, nil
	}
	return nil, fmt.Errorf("the database %q is not supported: use SQLite, MySQL, MariaDB or PostgreSQL", version)
}

// detectSQLite follows a call of version(), which SQLite lacks, that failed with versionErr.
func detectSQLite(ctx context.Context, db *sql.DB, versionErr error) (*dialect, error) {
	sqliteErr := db.QueryRowContext(ctx, "SELECT sqlite_version()").Scan(new(string))
	if sqliteErr == nil {
		return sqlite, nil
	}
	for _, err := range []error{versionErr, withContextError(ctx, sqliteErr)} {
		if timedOut(err) {
			return nil, fmt.Errorf("read the version of the database: %w", err)
		}
	}
	return nil, fmt.Errorf("the database is unavailable, or is not SQLite, MySQL, MariaDB or PostgreSQL: %w", versionErr)
}
