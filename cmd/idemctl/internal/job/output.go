package job

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/result"
)

// HeldTime is how long storing an output waits for a file that others hold, as the end of an attempt does.
const HeldTime = 30 * time.Second

// keepOutput stores the output of a command that is too large for the record of its
// key. That comes after the command has ended, and only if a duplicate will replay it or an operator
// must check it: it costs others who use the file nothing while commands run, and those that
// will be retried never. It is given up when rest ends.
func (r *Call) keepOutput(ctx, rest context.Context, at *idem.Attempt, res *runner.Result) {
	ctx, cancel := context.WithTimeoutCause(ctx, runlog.StoringTime+r.Store.Patience(), errors.New("the store was too slow"))
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer context.AfterFunc(rest, func() { stop(context.Cause(rest)) })()
	store := r.Store
	if r.App.Flags.LockTimeout < HeldTime {
		store = r.Store.WithLockTimeout(HeldTime)
		defer store.Close()
	}
	err := r.announce(at, func(mark idem.Record) (idem.Record, error) { return result.CreatePart(ctx, store.ForGuard(), mark) })
	var head []result.Piece // stays in the record if that outlives the rest
	if r.Flags.RetainsByDefault() {
		head = res.Chunks
	}
	var stored *result.StoredOutput
	if err == nil {
		stored, err = runlog.StoreOutput(ctx, store.ForGuard(), runlog.OutputOf(at.Key(), at.Version()), r.lifetime(), res.Large, head)
	}
	if err != nil {
		res.NotKept += res.Large.Bytes() - res.OutputBytes()
		res.Lost = cmp.Or(context.Cause(ctx), err)
		return
	}
	res.Chunks, res.Stored = head, stored
}

// lifetime is how long the call's large output is kept: under a chosen retention, as long as a new record.
func (r *Call) lifetime() time.Duration {
	if r.Flags.RetainsByDefault() {
		return outputRetention
	}
	return expiry.Lifetime(r.Flags.Retention, r.Flags.Sliding)
}

// storingMark is the scope and the beginning of the id of records that say of a key that
// an attempt of it stores its output. No service watches over a file that only runs use,
// and to look through all output for what a killed one has left would cost every run: so
// the next runs look for these records.
const storingMark = runlog.OutputKind + "/storing "

// announce writes the mark of an attempt, before it stores anything.
func (r *Call) announce(at *idem.Attempt, create func(idem.Record) (idem.Record, error)) error {
	key, err := idem.ParseKey(storingMark + at.ChildKey(runlog.OutputKind))
	if err != nil {
		return err
	}
	now := r.Store.Now()
	_, err = create(idem.Record{
		Key: key, State: idem.Completed, Kind: runlog.OutputKind, Attempt: 1, Note: at.Key().String(),
		CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(r.lifetime() + runlog.StoringTime),
	})
	if errors.Is(err, idem.ErrConflict) { // an attempt before this one was killed
		return nil
	}
	return err
}

// sweepStored ends what was announced by attempts that are over, and removes output to
// which none of their records refers.
func sweepStored(ctx context.Context, s app.Store) error {
	for mark, err := range s.Scan(ctx, idem.Query{Prefix: storingMark}) {
		if err != nil && mark.Key == (idem.Key{}) {
			return err
		}
		key, parseErr := idem.ParseKey(mark.Note)
		if err != nil || parseErr != nil || mark.Kind != runlog.OutputKind {
			continue // it is damaged, or somebody else's
		}
		if rec, err := s.Get(ctx, key); err == nil && idem.Running(s, rec) {
			continue
		}
		if err := result.SweepOutput(ctx, s, key); err != nil {
			return err
		}
		if err := s.Delete(ctx, mark.Key, mark.Version); err != nil {
			return err
		}
	}
	return nil
}
