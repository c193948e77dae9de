package main

import (
	"database/sql"
	"path/filepath"

	_ "github.com/mattn/go-sqlite3" // the driver
)

// sqliteStore is SQLite in WAL mode with synchronous=FULL. All callers share one
// connection: SQLite has one writer at a time, and queueing in the pool is faster
// than retrying a locked database.
type sqliteStore struct {
	db             *sql.DB
	insert, update *sql.Stmt
}

func (s *sqliteStore) Setup(t target) (err error) {
	// Like idem.Open, it owns the file and caches 32 MiB. Syncs begin after the load.
	const options = "?_journal_mode=WAL&_locking_mode=EXCLUSIVE&_mutex=no&_cache_size=-32768&_synchronous=OFF"
	s.db, err = sql.Open("sqlite3", "file:"+filepath.Join(t.Dir, "sqlite.db")+options)
	if err != nil {
		return err
	}
	s.db.SetMaxOpenConns(1)
	// WITHOUT ROWID suits only smaller rows than these.
	_, err = s.db.Exec("CREATE TABLE records (key TEXT PRIMARY KEY, claim BLOB, result BLOB)")
	if err != nil {
		return err
	}
	if err := load(t.Records, s.loadChunk); err != nil {
		return err
	}
	// Like idem, it overwrites a log of 16 MiB, which syncs faster than one that grows.
	_, err = s.db.Exec("PRAGMA synchronous=FULL; PRAGMA wal_checkpoint(RESTART); PRAGMA wal_autocheckpoint=4000")
	if err != nil {
		return err
	}
	s.insert, err = s.db.Prepare("INSERT INTO records (key, claim) VALUES (?, ?) ON CONFLICT DO NOTHING")
	if err != nil {
		return err
	}
	s.update, err = s.db.Prepare("UPDATE records SET claim = NULL, result = ? WHERE key = ?")
	return err
}

func (s *sqliteStore) loadChunk(keys []string) error {
	tx, err := s.db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	insert, err := tx.Prepare("INSERT INTO records (key, result) VALUES (?, ?)")
	if err != nil {
		return err
	}
	for _, key := range keys {
		_, err := insert.Exec(key, newValue(resultBytes))
		if err != nil {
			return err
		}
	}
	return tx.Commit()
}

func (s *sqliteStore) Do(key string, claim, result []byte) error {
	err := s.claim(key, claim)
	if err != nil {
		return err
	}
	return s.complete(key, result)
}

func (s *sqliteStore) claim(key string, claim []byte) error {
	done, err := s.insert.Exec(key, claim)
	if err != nil {
		return err
	}
	inserted, err := done.RowsAffected()
	if err == nil && inserted == 0 {
		return errTaken
	}
	return err
}

func (s *sqliteStore) complete(key string, result []byte) error {
	_, err := s.update.Exec(result, key)
	return err
}

func (s *sqliteStore) Read(key string) (result []byte, err error) {
	err = s.db.QueryRow("SELECT result FROM records WHERE key = ?", key).Scan(&result)
	return result, err
}

func (s *sqliteStore) Close() error { return s.db.Close() }
