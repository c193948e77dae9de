package transfer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/exporter"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/inspect/walltime"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/transfer"
)

const (
	// importBytes bounds what is written in one opening of the file.
	importBytes = 8 << 20
	// sharedAtOnce is the number of concurrent callers on a shared file. It serves one at a time, so more only take more memory.
	sharedAtOnce = 64
	// listedConflicts is how many keys of conflicts are named.
	listedConflicts = 20
)

// loader imports a source that was found to be whole.
type loader struct {
	*importCommand
	src    *importSource
	plan   *importPlan
	absent bool               // the store does not exist yet
	longer time.Duration      // see extension
	has    transfer.Inventory // of the store, if the source has buckets or lost ranges

	held      app.Store
	heldSince time.Time
	// behind converts the dates of a key list for a store that is behind the clock. Expiry is not moved back: the clock may be wrong.
	behind walltime.Offset
	shared *app.Handle
}

// load predicts the result, which is all of a dry run, and then writes.
func (l *loader) load(ctx context.Context) error {
	if err := l.survey(ctx); err != nil {
		return err
	}
	lost, err := l.planLost(ctx)
	if err != nil {
		return err
	}
	predicted := *l.plan
	buckets, err := l.planBuckets(ctx, &predicted.Buckets)
	if err != nil {
		return err
	}
	if err := l.planUnits(ctx); err != nil {
		return err
	}
	if l.dryRun || !l.absent {
		if err := l.pass(ctx, "compared", &predicted.tally, records.AnyRole, l.predict); err != nil {
			return err
		}
	}
	if l.dryRun {
		*l.plan = predicted
	}
	if err := predicted.conflictError(l.keys.Extend); err != nil && l.onConflict == conflictFail {
		l.plan.Conflict, l.plan.Buckets.Conflict = predicted.Conflict, predicted.Buckets.Conflict
		return err
	}
	if l.dryRun {
		return nil
	}
	if err := l.begin(ctx, lost); err != nil {
		return err
	}
	if err := l.writeRecords(ctx); err != nil {
		return err
	}
	return buckets.write(ctx) // last, so that a stopped import leaves no work to be done twice
}

func (l *loader) survey(ctx context.Context) error {
	c := &l.src.contents
	if l.absent = l.plan.NewStore; l.absent {
		l.longer, l.has.File = extension(c.Behind, idem.BoltInfo{}), true
		return nil
	}
	return l.Use(ctx, app.Write, func(s app.Store) error {
		info, err := s.Info(ctx)
		if o := walltime.Of(&info); l.keys.given() && o > 0 {
			l.behind = walltime.Offset(time.Duration(o).Round(time.Minute))
		}
		if l.longer = extension(c.Behind, info); err != nil || len(c.Sequences)+len(c.Lost) == 0 {
			return err
		}
		if l.has, err = exporter.TransferOf(s).Inventory(ctx); errors.Is(err, errors.ErrUnsupported) {
			return nil
		}
		return err
	})
}

// begin makes the changes that must precede every record.
func (l *loader) begin(ctx context.Context, lost []byte) error {
	c := &l.src.contents
	if l.absent {
		if err := l.create(ctx, c.Secret); err != nil {
			return err
		}
		l.absent = false
	}
	return l.Use(ctx, app.Write, func(s app.Store) error {
		if len(lost) > 0 {
			if _, err := exporter.TransferOf(s).Merge(ctx, transfer.Batch{Lost: lost}); err != nil {
				return err
			}
		}
		if c.Format == 0 { // not an export: no other store has issued versions
			return nil
		}
		return s.SkipVersions(ctx, format.ResumeVersion(c.Version, c.At, time.Now()))
	})
}

// writeRecords writes unique entries first, because a row must never lack its entry, and chunks last, because a service removes
// those that belong to no record.
func (l *loader) writeRecords(ctx context.Context) error {
	if err := l.pass(ctx, "reserved", &tally{}, records.RoleUnique, l.reserve); err != nil {
		return err
	}
	if err := l.pass(ctx, "imported", &l.plan.tally, records.RoleOwner, l.putOwner); err != nil {
		return err
	}
	return l.pass(ctx, "imported", &l.plan.tally, records.RoleUnique|records.RoleChunk, l.putPart)
}

// importStep handles one record. Many run concurrently.
type importStep func(ctx context.Context, s idem.Store, rec idem.Record) (fate, error)

// applyTo divides records among concurrent callers and counts their fates. A caller that takes several grows its stack only once.
func (step importStep) applyTo(ctx context.Context, s idem.Store, window []idem.Record, callers int, count *tally) error {
	perCaller := max(1, (len(window)+callers-1)/callers)
	shares := slices.Collect(slices.Chunk(window, perCaller))
	decided, err := app.AtOnce(ctx, shares, func(share []idem.Record) (fates []fate, _ error) {
		for _, rec := range share {
			f, err := step(ctx, s, rec)
			if err != nil {
				return fates, err
			}
			fates = append(fates, f)
		}
		return fates, nil
	})
	for i, fates := range decided {
		for j, f := range fates {
			count.add(f, shares[i][j].Key.String)
		}
	}
	return err
}

// pass takes the records of some roles through a step, many at a time, so that the store can make them durable with one sync.
func (l *loader) pass(ctx context.Context, verb string, count *tally, roles records.Role, step importStep) (err error) {
	if roles&(l.src.units.roles|records.RoleOwner) == 0 {
		return nil
	}
	shown := app.NewProgress(l.App, verb, int64(l.src.total), render.Count)
	defer shown.End()
	defer func() { err = cmp.Or(err, l.release()) }()
	var window []idem.Record
	size, read, callers := 0, 0, app.WritesAtOnce
	if l.keys.given() {
		callers = sharedAtOnce
	}
	apply := func(s idem.Store) error {
		err := step.applyTo(ctx, s, window, callers, count)
		shown.Step(int64(count.done()))
		window, size = window[:0], 0
		return err
	}
	flush := func() error {
		if l.absent {
			return apply(idem.NewMemoryStore(idem.MemoryConfig{}))
		}
		if l.keys.given() {
			return l.share(ctx, apply)
		}
		return l.hold(ctx, func(s app.Store) error { return apply(s) })
	}
	err = l.src.records(func(rec idem.Record) error {
		if read++; read == l.src.total { // reading the rest of an export can take long
			if err := l.release(); err != nil {
				return err
			}
		}
		if records.RoleOf(&rec)&roles == 0 {
			return l.yield(ctx)
		}
		for _, t := range []*time.Time{&rec.CreatedAt, &rec.StartedAt, &rec.UpdatedAt, &rec.ExpiresAt} {
			if at := t.Add(l.longer); !t.IsZero() && at.Year() <= 9999 {
				*t = at
			}
		}
		for _, t := range []*time.Time{&rec.CreatedAt, &rec.StartedAt, &rec.UpdatedAt} {
			*t = l.behind.Store(*t)
		}
		window, size = append(window, rec), size+len(rec.Value)
		if len(window) < app.WritesAtOnce && size < importBytes || read == l.src.total {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}

// hold is App.Use for a series of calls, which ends with release.
func (l *loader) hold(ctx context.Context, work func(app.Store) error) (err error) {
	if l.held == nil {
		if l.held, err = l.Hold(ctx, app.Write); err != nil {
			return err
		}
		l.heldSince = time.Now()
	}
	if err := work(l.held); err != nil {
		return err
	}
	return l.yield(ctx)
}

// share is hold for keys in random order. It writes through a journal, because each commit to the tree would touch pages all over the file.
func (l *loader) share(ctx context.Context, work func(idem.Store) error) (err error) {
	if l.shared == nil {
		if l.shared, err = l.Open(ctx, app.Write|app.Create|app.Shared); err != nil {
			return err
		}
	}
	return work(l.shared)
}

// yield leaves the file to others once it has been held for app.HoldTime.
func (l *loader) yield(ctx context.Context) (err error) {
	if l.held != nil && time.Since(l.heldSince) >= app.HoldTime {
		err = l.release()
		app.Sleep(ctx, app.YieldTime)
	}
	return cmp.Or(err, context.Cause(ctx))
}

func (l *loader) release() (err error) {
	if l.held != nil {
		l.held, err = nil, l.held.Close()
	}
	return err
}

// extension returns how far the destination's time is ahead of the source's, which would otherwise shorten retention. It is
// rounded so that a repeated import finds the same records.
func extension(sourceBehind time.Duration, to idem.BoltInfo) time.Duration {
	return max(0, sourceBehind-to.Behind+to.Ahead).Round(time.Minute)
}

// look predicts what put does.
func look(ctx context.Context, s idem.Store, rec idem.Record, replace bool) (fate, error) {
	if expired(s, rec) {
		return fateExpired, nil
	}
	there, err := s.Get(ctx, rec.Key)
	if errors.Is(err, idem.ErrNotFound) {
		return fateAdded, nil
	}
	return conflict(s, there, rec, replace), err
}

// put stores a record.
func put(ctx context.Context, s idem.Store, rec idem.Record, replace bool) (fate, error) {
	if expired(s, rec) {
		return fateExpired, nil
	}
	there, err := s.Create(ctx, rec)
	if !errors.Is(err, idem.ErrConflict) {
		return fateAdded, err
	}
	f := conflict(s, there, rec, replace)
	switch f {
	case fatePresent:
		_, err = private.Amend(ctx, s, there, func(next *idem.Record) bool {
			return conflict(s, *next, rec, replace) == fatePresent && refresh(next, &rec)
		})
		return f, err
	case fateReplaced:
		if _, err = s.Swap(ctx, there.Version, rec); errors.Is(err, idem.ErrConflict) {
			return fateInUse, nil
		}
		return f, err
	}
	return f, nil
}

// conflict returns the fate of a record whose key has one here.
func conflict(s idem.Store, there, rec idem.Record, replace bool) fate {
	restoresExpiry := replace && !rec.Imported() && !rec.ExpiresAt.Equal(there.ExpiresAt)
	switch {
	case sameRecord(there, rec) && !restoresExpiry, sameCommand(there, rec):
		return fatePresent
	case there.State == idem.Processing && idem.Running(s, there):
		return fateInUse
	case replace:
		return fateReplaced
	}
	return fateSkipped
}

// refresh gives a stored record what an equivalent one adds: a later expiry, the newer size of a batch, or the input that an
// imported key has adopted. It reports whether there was any.
func refresh(there, rec *idem.Record) (changed bool) {
	if rec.ExpiresAt.After(there.ExpiresAt) {
		there.ExpiresAt, changed = rec.ExpiresAt, true
	}
	if rec.Kind == kind.EachCommand && rec.UpdatedAt.After(there.UpdatedAt) {
		there.Value, there.UpdatedAt, changed = rec.Value, rec.UpdatedAt, true
	}
	if there.Fingerprint.IsZero() && !rec.Fingerprint.IsZero() {
		there.Fingerprint, changed = rec.Fingerprint, true
	}
	return changed
}

// sameCommand reports whether two records describe the same command of a batch. Their times and the size of the list may differ.
func sameCommand(a, b idem.Record) bool {
	return a.Kind == kind.EachCommand && b.Kind == kind.EachCommand && a.Fingerprint.Equal(b.Fingerprint) && a.Note == b.Note
}

// expired leaves out what would answer nothing. A lease is no reason to keep a record: its attempt does not know this store.
func expired(s idem.Store, rec idem.Record) bool {
	return !idem.StoreNow(s).Truncate(time.Microsecond).Before(rec.ExpiresAt)
}

// sameRecord reports whether two records differ only in their versions, which are the stores' own, and in how long they are kept.
func sameRecord(a, b idem.Record) bool {
	a.Version, a.ExpiresAt = b.Version, b.ExpiresAt
	a.Note, b.Note = note.UnmarkRespelled(a.Note), note.UnmarkRespelled(b.Note)
	if a.Imported() { // its times may depend on when it was imported
		a.CreatedAt, a.StartedAt, a.UpdatedAt = b.CreatedAt, b.StartedAt, b.UpdatedAt
		if a.Fingerprint.IsZero() || b.Fingerprint.IsZero() {
			a.Fingerprint = b.Fingerprint
		}
	}
	one, err := idem.MarshalRecord(a)
	if err != nil {
		return false
	}
	other, err := idem.MarshalRecord(b)
	return err == nil && bytes.Equal(one, other)
}
