package app

import (
	"context"
	"io"
	"os"

	"github.com/idembolt/idem/cmd/idemctl/internal/outfile"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
	"github.com/idembolt/idem/internal/engine/wal"
)

// WriteFile has write fill the file of a name, or standard output for "-". A file that is there is
// replaced when the new one is complete, unless it is a store or a backup.
func (a *App) WriteFile(ctx context.Context, name string, write func(io.Writer) error) error {
	if name == "-" {
		return write(a.Out)
	}
	t, err := a.target(name)
	if err != nil {
		return err
	}
	if err := RefuseStoreOrBackup(ctx, name, t); err != nil {
		return err
	}
	return a.replace(ctx, name, t, write)
}

// WriteBackup is WriteFile for a snapshot or an export, which may replace one of the same store
// that covers no more.
func (a *App) WriteBackup(ctx context.Context, name string, covers Coverage, write func(io.Writer) error) error {
	if name == "-" {
		return write(a.Out)
	}
	t, err := a.target(name)
	if err != nil {
		return err
	}
	old, err := findBackup(ctx, name, t)
	if err != nil {
		return err
	}
	return a.replace(ctx, name, t, func(w io.Writer) error {
		if err := a.rejectOtherStore(ctx, old); err != nil {
			return err
		}
		if old.covers.Keys && !covers.Keys || old.covers.Buckets && !covers.Buckets {
			return Fail(ExitUsage, "another file name; or remove the file if it is not needed",
				"it is a backup of more than this export, which has a filter or omits the secret or the buckets")
		}
		return write(w)
	})
}

func (a *App) target(name string) (outfile.Target, error) {
	t, err := outfile.Follow(name)
	if err != nil {
		return t, err
	}
	if t.Streams() {
		return t, Usage("%q is a pipe or a device: use - and redirect the output", name)
	}
	return t, a.RefuseTarget("the file", name, t, nil)
}

func (a *App) replace(ctx context.Context, name string, t outfile.Target, write func(io.Writer) error) error {
	err := t.Replace(write)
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
	for _, own := range append(wal.Paths(db), db) {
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
