package idemsql

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"weak"
)

// table is the table of markers in one database.
type table struct {
	db *sql.DB
	*tableState
}

type tableState struct {
	name    string                  // of its sweep
	checked atomic.Pointer[dialect] // nil until the table has been found usable
}

// tables maps a weak.Pointer[sql.DB] to its *tableState, for as long as the database is in use.
var tables sync.Map

func tableOf(db *sql.DB) table {
	key := weak.Make(db)
	state, known := tables.Load(key)
	if !known {
		if state, known = tables.LoadOrStore(key, &tableState{name: "idemsql " + rand.Text()}); !known {
			runtime.AddCleanup(db, func(key weak.Pointer[sql.DB]) { tables.Delete(key) }, key)
		}
	}
	return table{db, state.(*tableState)}
}

// open returns the database's dialect. It checks the table until that succeeds once.
func (t table) open(ctx context.Context) (*dialect, error) {
	if d := t.checked.Load(); d != nil {
		return d, nil
	}
	d, err := detect(ctx, t.db)
	if err != nil {
		return nil, err
	}
	if _, err := t.db.ExecContext(ctx, "SELECT idem_key, token, expires_at, record FROM idem_markers WHERE 1 = 0"); err != nil {
		err = withContextError(ctx, err)
		if timedOut(err) {
			return nil, fmt.Errorf("check the table idem_markers: %w", err)
		}
		return nil, fmt.Errorf("the table idem_markers cannot be read; if it is missing, call idemsql.CreateTable: %w", err)
	}
	if d.verify != "" {
		var n int
		if err := t.db.QueryRowContext(ctx, d.verify).Scan(&n); err != nil {
			return nil, fmt.Errorf("check the table idem_markers: %w", err)
		}
		if n != 1 {
			return nil, errors.New("the table idem_markers needs the InnoDB engine and a VARBINARY(384) primary key: alter it to match idemsql.MySQLSchema")
		}
	}
	t.checked.Store(d)
	return d, nil
}

// CreateTable creates the table idem_markers unless it exists, and checks that DoTx can use it. Several processes may call
// it concurrently.
func CreateTable(ctx context.Context, db *sql.DB) error {
	t := tableOf(db)
	t.checked.Store(nil)
	err := withRetries(ctx, transient, func() error {
		_, checkErr := t.open(ctx)
		if checkErr == nil { // DDL needs privileges and locks even if it changes nothing
			return nil
		}
		err := t.create(ctx)
		switch {
		case err == nil:
			_, err = t.open(ctx)
		case timedOut(checkErr): // the table may exist
			err = checkErr
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("create the table idem_markers: %w", withContextError(ctx, err))
	}
	return nil
}

func (t table) create(ctx context.Context) error {
	d, err := detect(ctx, t.db)
	if err != nil {
		return err
	}
	tx, err := beginPinned(ctx, t.db, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // no effect after the commit
	for statement := range strings.SplitSeq(strings.TrimSuffix(d.lockDDL+d.schema, ";"), ";") {
		if _, err := tx.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return tx.Commit()
}
