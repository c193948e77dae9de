package app

import (
	"context"
	"errors"
	"io/fs"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/outfile"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
	"github.com/idembolt/idem/internal/engine/boltfile"
)

// Coverage is what a backup can bring back.
type Coverage struct {
	Keys    bool // all records, with the secret that recognizes their duplicates
	Buckets bool
}

// backupFile describes what a command is about to replace.
type backupFile struct {
	// found reports an export, or a snapshot that nobody has written to since.
	found  bool
	covers Coverage
	// secretSHA256 identifies its store, whose ID changes with a restore or a move. It is empty if
	// the secret is unknown.
	secretSHA256 string
}

// SecretSHA256 identifies the secret of a store. It returns "" if that is unknown.
func SecretSHA256(s Store) string {
	if service, ok := s.(*admin.Client); ok && s.Secret() == nil {
		return service.SecretSHA256()
	}
	return archive.SecretSHA256(s.Secret())
}

// RefuseStoreOrBackup keeps a store, a journal, a snapshot or an export from being replaced.
func RefuseStoreOrBackup(ctx context.Context, name string, t outfile.Target) error {
	old, err := findBackup(ctx, name, t)
	if err == nil && old.found {
		return Usage("%q is a snapshot or an export: name another file, or remove it if it is not needed", name)
	}
	return err
}

// rejectOtherStore returns an error if old is the backup of another store.
func (a *App) rejectOtherStore(ctx context.Context, old backupFile) error {
	if old.secretSHA256 == "" {
		return nil
	}
	var own string
	err := a.Use(ctx, Read, func(s Store) error { own = SecretSHA256(s); return nil })
	if err != nil || own == old.secretSHA256 {
		return err
	}
	return Fail(ExitUsage, "another file name; or remove the file if its store no longer needs a backup",
		"it is the backup of a store with another secret")
}

// findBackup returns an error if the target is, or may be, a store or its journal.
func findBackup(ctx context.Context, name string, t outfile.Target) (backupFile, error) {
	if t.Info == nil || t.Info.Size() == 0 {
		return backupFile{}, nil
	}
	if err := boltfile.RejectJournal(t.Path); err != nil {
		return backupFile{}, Usage("%q is the journal of a store: name another file", name)
	}
	s, err := idem.OpenBoltStore(ctx, t.Path, idem.BoltConfig{ReadOnly: true, LockTimeout: -1, CacheBytes: -1})
	switch {
	case errors.Is(err, idem.ErrNotIdem), errors.Is(err, fs.ErrNotExist):
		header, found := archive.HeaderOf(t.Path)
		covers := Coverage{Keys: header.Secret != nil && len(header.Omits) == 0, Buckets: header.Buckets}
		return backupFile{found: found, covers: covers, secretSHA256: header.SecretSHA256}, nil
	case errors.Is(err, idem.ErrLocked):
		return backupFile{}, Usage("%q is a store that is in use", name)
	case err != nil:
		return backupFile{}, Fail(ExitFailure, "",
			"%q may be a store: name another file, or remove it if its finished work may run again: %w", name, AboutFile(t.Path, err))
	}
	snapshot := backupFile{found: true, covers: Coverage{Keys: true, Buckets: true}, secretSHA256: archive.SecretSHA256(s.Secret())}
	info, err := idem.Internal.BriefInfo(ctx, s)
	if err = errors.Join(err, s.Close()); err == nil && info.SnapshotOf == "" {
		return backupFile{}, Usage("%q is a store, not a snapshot: name another file, or remove it if its finished work may run again", name)
	}
	return snapshot, AboutFile(t.Path, err)
}
