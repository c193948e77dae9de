package idempg

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

//go:embed schema/*.sql
var schemaFiles embed.FS

// SchemaFiles returns the SQL files of the schema, for a migration tool of the caller's own: 0001_records.sql and
// so on, to be run in this order, each in a transaction. They create the schema DefaultSchema. Migrate does the same.
func SchemaFiles() fs.FS {
	files, err := fs.Sub(schemaFiles, "schema")
	if err != nil {
		panic(err) // the name is valid, which is all that Sub checks
	}
	return files
}

// migration is one file of the schema.
type migration struct {
	version int
	name    string
	sql     string
}

func migrations() ([]migration, error) {
	names, err := fs.Glob(SchemaFiles(), "*.sql") // sorted
	if err != nil {
		return nil, err
	}
	all := make([]migration, len(names))
	for i, name := range names {
		number, _, _ := strings.Cut(name, "_")
		version, err := strconv.Atoi(number)
		if err != nil || version != i+1 {
			return nil, fmt.Errorf("%s does not continue the numbers", name)
		}
		sql, err := fs.ReadFile(SchemaFiles(), name)
		if err != nil {
			return nil, err
		}
		all[i] = migration{version, name, string(sql)}
	}
	return all, nil
}

// SchemaError says that the tables in the database and the program do not fit. Nothing was changed.
type SchemaError struct {
	Schema string
	// Found is the version of the tables, 0 if there are none; Known is the newest that the program knows.
	Found, Known int
}

// Error says it in one line, with what to do.
func (e *SchemaError) Error() string {
	switch {
	case e.Found == 0:
		return fmt.Sprintf("schema %q has no tables of idem: run idempg.Migrate, or the files of idempg.SchemaFiles", e.Schema)
	case e.Found < e.Known:
		return fmt.Sprintf("schema %q has version %d, this program needs %d: run idempg.Migrate before it starts", e.Schema, e.Found, e.Known)
	}
	return fmt.Sprintf("schema %q has version %d, with which a program that knows %d cannot work: use the newer program", e.Schema, e.Found, e.Known)
}

// schemaState is what a database says of its tables.
type schemaState struct{ version, oldestUser int }

type querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

func readSchema(ctx context.Context, q querier, schema string) (state schemaState, err error) {
	var exists bool
	err = q.QueryRow(ctx, "SELECT to_regclass($1::text) IS NOT NULL", pgx.Identifier{schema, "schema_versions"}.Sanitize()).Scan(&exists)
	if err != nil || !exists {
		return state, err
	}
	err = q.QueryRow(ctx, inSchema(schema, "SELECT coalesce(max(version), 0), coalesce(max(oldest_user), 0) FROM idem.schema_versions")).
		Scan(&state.version, &state.oldestUser)
	return state, err
}

// checkSchema refuses tables that this program cannot work on. Newer ones may say that it can.
func checkSchema(ctx context.Context, q querier, schema string) error {
	all, err := migrations()
	if err != nil {
		return err
	}
	state, err := readSchema(ctx, q, schema)
	if err != nil {
		return err
	}
	if known := len(all); state.version < known || state.oldestUser > known {
		return &SchemaError{Schema: schema, Found: state.version, Known: known}
	}
	return nil
}

// migrateLock keeps two processes from migrating at the same time.
const migrateLock = 7234017283807667301

// Migrate creates the tables in a schema, or brings them up to date, in one transaction. "" means DefaultSchema.
// Processes may call it at the same time, and every time they start: where all is up to date it changes nothing. It returns a
// *SchemaError if the tables are too new for this program.
//
// It waits up to 30 seconds for a connection, and then for as long as the server is working or another process is migrating. If it
// gets no connection, or finds that its connection is half open, the error matches idem.ErrUnavailable: call it again.
func Migrate(ctx context.Context, pool *pgxpool.Pool, schema string) error {
	if pool == nil {
		return errors.New("idempg: Migrate needs a pool")
	}
	if err := checkReusable(pool, nil); err != nil {
		return err
	}
	if schema == "" {
		schema = DefaultSchema
	}
	server := findPrimary(ctx, pool, Config{Timeout: defaultTimeout})
	defer server.close()
	if err := inWatchedTx(ctx, server, func(ctx context.Context, tx pgx.Tx) error { return migrate(ctx, tx, schema) }); err != nil {
		return fmt.Errorf("idempg: migrate schema %q: %w", schema, withSetting(err))
	}
	return nil
}

func migrate(ctx context.Context, tx pgx.Tx, schema string) error {
	all, err := migrations()
	if err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock($1::bigint)", int64(migrateLock)); err != nil {
		return err
	}
	var exists bool
	if err := tx.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_namespace WHERE nspname = $1::name)", schema).Scan(&exists); err != nil {
		return err
	}
	state, err := readSchema(ctx, tx, schema)
	if err != nil {
		return err
	}
	for _, m := range all[min(state.version, len(all)):] {
		if exists { // even IF NOT EXISTS needs CREATE on the database. The file stays as released: migration tools keep its checksum
			m.sql = strings.Replace(m.sql, "CREATE SCHEMA IF NOT EXISTS idem;", "", 1)
		}
		if _, err := tx.Exec(ctx, inSchema(schema, m.sql), pgx.QueryExecModeSimpleProtocol); err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
	}
	return checkSchema(ctx, tx, schema)
}
