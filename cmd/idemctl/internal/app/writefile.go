package app

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/outfile"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/totals"
)

// WriteFile has write fill the file of a name, or standard output for "-". A file that is there is replaced when the new one
// is complete.
func (a *App) WriteFile(ctx context.Context, name string, write func(io.Writer) error) error {
	if name == "-" {
		return write(a.Out)
	}
	t, err := outfile.Follow(name)
	if err != nil {
		return err
	}
	if t.Streams() {
		return Usage("%q is a pipe or a device: use - and redirect the output", name)
	}
	if err := errors.Join(a.RefuseTarget("the file", name, t, nil), refuseStore(ctx, name, t)); err != nil {
		return err
	}
	err = t.Replace(write)
	if by := Interrupted(ctx); by != nil && err != nil {
		return Fail(by.Code(), "", "%w: %s", by, unchanged(t))
	}
	if err != nil {
		cause := a.classify(ctx, err)
		return Fail(max(cause.Code, ExitFailure), cause.Try, "write %s: %w: %s", name, err, unchanged(t))
	}
	return nil
}

func unchanged(t outfile.Target) string {
	if t.Info == nil {
		return "nothing was written"
	}
	return "the file is unchanged"
}

// refuseStore keeps another store from being replaced. A snapshot that nobody has written to since is none.
func refuseStore(ctx context.Context, name string, t outfile.Target) error {
	if t.Info == nil || t.Info.Size() == 0 {
		return nil
	}
	if err := boltfile.RejectJournal(t.Path); err != nil {
		return Usage("%q is the journal of a store: name another file", name)
	}
	s, err := idem.OpenBoltStore(ctx, t.Path, idem.BoltConfig{ReadOnly: true, LockTimeout: -1, CacheBytes: -1})
	switch {
	case errors.Is(err, idem.ErrNotIdem), errors.Is(err, fs.ErrNotExist):
		return nil
	case errors.Is(err, idem.ErrLocked):
		return Usage("%q is a store that is in use", name)
	case err != nil:
		return Fail(ExitFailure, "", "%q may be a store: name another file, or remove it if its finished work may run again: %w", name, AboutFile(t.Path, err))
	}
	info, err := s.Info(totals.Optional(ctx))
	if err = errors.Join(err, s.Close()); err == nil && info.SnapshotOf == "" {
		return Usage("%q is a store, not a snapshot: name another file, or remove it if its finished work may run again", name)
	}
	return AboutFile(t.Path, err)
}

// RefuseTarget keeps a file from being written over what is in use, or over a purge's backup. name and path are what the user has said.
func (a *App) RefuseTarget(name, path string, t outfile.Target, inputs []string) error {
	if t.Info != nil {
		switch mode := t.Info.Mode(); {
		case mode.IsDir():
			return Usage("%s %q is a directory", name, path)
		case !mode.IsRegular() && !t.Streams():
			return Usage("%s %q is not a writable file", name, path)
		case !mode.IsRegular():
			return nil
		case archive.IsPurgeBackup(t.Path):
			return Usage("%s %q is the backup of a purge: name another file, or remove it if it is not needed", name, path)
		}
	}
	db, _, err := a.DBPath()
	if err != nil {
		return err
	}
	for _, own := range []string{db, db + "-wal"} {
		if t.Is(own) {
			return Usage("%s %q is the store's own file", name, path)
		}
	}
	for _, input := range inputs {
		if t.Is(input) {
			return Usage("%s %q is also an --input", name, path)
		}
	}
	for _, stream := range []any{a.In, a.Out, a.Err} {
		if f, ok := stream.(*os.File); ok && t.Info != nil {
			if info, err := f.Stat(); err == nil && os.SameFile(info, t.Info) {
				return Usage("%s %q is already used for standard input, output or error", name, path)
			}
		}
	}
	return nil
}
