package runonce

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/housekeeping"
)

const (
	// commandKind is the kind and the scope of the records that hold the fingerprint of a scope's command.
	commandKind = "each.command"
	// keyPart names the part of that fingerprint which holds the template of the keys.
	keyPart = "key"
	// commandMargin is how much longer than the retention such a record is kept at least, to outlive the items of a long batch.
	commandMargin = 30 * 24 * time.Hour
)

// admitCommand is checkCommand before any item. If remembering the command would convert the file, that waits for the first claim.
func (b *batch) admitCommand(ctx context.Context) error {
	err := b.checkCommand(housekeeping.Mark(ctx))
	if errors.Is(err, housekeeping.ErrPostponed) {
		b.rememberCommand = sync.OnceValue(func() error { return b.checkCommand(ctx) })
		return nil
	}
	return err
}

// admitItem returns why no item may be claimed now, or nil.
func (b *batch) admitItem(context.Context) error {
	if err := b.starting.Err(); err != nil || b.rememberCommand == nil {
		return err
	}
	return b.rememberCommand()
}

// checkCommand compares the command with the scope's previous one, and remembers it. The items' own fingerprints would show a change
// only after the new items before them had run.
func (b *batch) checkCommand(ctx context.Context) error {
	command := argvInput(b.list.command.args)
	if identity := b.list.identity(); identity != "" {
		command = append(command, idem.Part{Name: keyPart, Data: []byte(identity)})
	}
	fp, err := idem.NewFingerprint(b.store.Secret(), command)
	if err != nil {
		return err
	}
	key := idem.Key{Scope: commandKind, ID: b.flags.scope}
	old, err := b.store.Get(ctx, key)
	for err == nil || errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrConflict) {
		same := old.Fingerprint.Equal(fp)
		if old.Version != 0 && !same {
			if err := b.admitChange(ctx, slices.Contains(old.Fingerprint.Diff(fp), keyPart)); err != nil {
				return err
			}
		}
		now := idem.StoreNow(b.store)
		needed := now.Add(b.flags.retention).Add(commandMargin)
		if b.flags.dryRun || same && old.ExpiresAt.After(needed) {
			return nil
		}
		rec := idem.Record{
			Key: key, State: idem.Completed, Kind: commandKind, Attempt: 1, Fingerprint: fp,
			CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: needed.Add(commandMargin),
		}
		if old.ExpiresAt.After(rec.ExpiresAt) {
			rec.ExpiresAt = old.ExpiresAt
		}
		if old.Version == 0 {
			old, err = b.store.Create(ctx, rec)
		} else {
			old, err = b.store.Swap(ctx, old.Version, rec)
		}
		if err == nil {
			return nil
		}
	}
	return err
}

// admitChange rejects a changed command unless the user accepts it or the previous one achieved nothing, as after a typing error.
func (b *batch) admitChange(ctx context.Context, otherKeys bool) error {
	if b.flags.acceptCommand {
		return nil
	}
	used, err := b.scopeIsUsed(ctx)
	switch {
	case err != nil || !used:
		return err
	case otherKeys:
		return app.Fail(app.ExitRunFailure, "the previous --key, or --accept-command --dry-run to see which items would run under their new keys",
			"the keys of scope %s are derived differently now, so completed items could run again; nothing ran", b.flags.scope)
	default:
		return app.Fail(app.ExitRunFailure, "--accept-command to run the remaining items with it, or another --scope to run all items again",
			"the command of scope %s has changed; nothing ran", b.flags.scope)
	}
}

// scopeIsUsed reports whether a command has done work in the scope, or may have.
func (b *batch) scopeIsUsed(ctx context.Context) (bool, error) {
	for rec, err := range b.store.Scan(ctx, idem.Query{Prefix: b.flags.scope + "/", OmitValues: true}) {
		if err != nil || !rec.Resume && !rec.Imported() {
			return true, err
		}
	}
	return false, nil
}
