package maintain

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/idembolt/idem/idemhttp"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/runlog"
	"github.com/idembolt/idem/internal/chunks"
	"github.com/idembolt/idem/internal/inspect/released"
	"github.com/idembolt/idem/internal/inspect/walltime"
	"github.com/idembolt/idem/internal/spelling"
)

// refuseSettled returns an error unless the record is that of an interrupted attempt,
// or was settled by hand.
func (c *resolveCommand) refuseSettled(ctx context.Context, s app.Store, rec *idem.Record) error {
	key := rec.Key.String()
	switch rec.State {
	case idem.Interrupted:
		return nil
	case idem.Completed, idem.Failed:
		if _, settled := rec.Settled(); settled {
			return nil
		}
	case idem.Processing:
		if !idem.Running(s, *rec) {
			return nil
		}
		if pid := records.OwnerPID(rec.Owner); pid != 0 {
			return app.Fail(app.ExitFailure, "", "%q is not interrupted: process %d is running it", key, pid)
		}
		return app.Fail(app.ExitFailure, "again after its lease expires", "%q is not interrupted: it is processing, leased until %s",
			key, walltime.OfStore(ctx, s).Format(rec.LeaseUntil))
	}
	return app.Fail(app.ExitFailure, c.KeyHint("get", rec.Key, ""), "%q is not interrupted: it is %s", key, rec.State)
}

// verdict is what the person has found out, in the words of the library.
func (c *resolveCommand) verdict(ctx context.Context, s idem.Store, rec *idem.Record, given []byte) (idem.Verdict, error) {
	value, err := c.answer(ctx, s, rec, given)
	switch {
	case err != nil || c.retry:
		return idem.NotDone(), err
	case !c.completed:
		return idem.FailedWith(value, errors.New(c.failed)), nil
	case value == nil:
		return idem.DoneNotKept(), nil
	}
	return idem.Done(value), nil
}

// pinned shows a guard the record that was found not to be running, so that a verdict cannot apply to a later attempt.
type pinned struct {
	app.Store
	rec *idem.Record
}

func (p pinned) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	if key == p.rec.Key {
		return *p.rec, nil
	}
	return p.Store.Get(ctx, key)
}

func (pinned) LeaseRuns(idem.Record) bool { return false }

// record stores the verdict, unless rec has changed.
func (c *resolveCommand) record(ctx context.Context, s app.Store, rec *idem.Record, v idem.Verdict) (idem.Record, error) {
	g, err := app.NewGuard(pinned{s, rec})
	if err != nil {
		return idem.Record{}, err
	}
	// What an earlier answer had beside its record has to go with it.
	defer func() { _ = chunks.SweepKey(ctx, s, runlog.OutputKind, rec.Key, runlog.RefersToOutput) }()
	settled, err := g.Settle(ctx, rec.Key, v, c.reason, idem.WithPolicy(idem.Policy{Retention: c.retention, Lease: idem.MinLease}))
	if err == nil && c.retry {
		if err := released.Keep(ctx, s, rec.Key, c.reason); err != nil {
			c.warnOnce.Do(func() { c.Warn("%q: %v", rec.Key.String(), err) })
		}
	}
	return settled, err
}

// settle writes the verdict down and says what follows.
func (c *resolveCommand) settle(ctx context.Context, s app.Store, rec *idem.Record, v idem.Verdict) error {
	settled, err := c.record(ctx, s, rec, v)
	name := render.Printable(rec.Key.String())
	until := func() string { return walltime.OfStore(ctx, s).Format(settled.ExpiresAt) }
	switch {
	case errors.Is(err, idem.ErrConflict), errors.Is(err, idem.ErrNotFound):
		return app.Fail(app.ExitFailure, c.KeyHint("get", rec.Key, ""), "%q was changed concurrently and skipped", rec.Key.String())
	case errors.Is(err, idem.ErrInvalidInput) && !idem.StandsForWork(rec.Kind):
		return app.Fail(app.ExitFailure, "", "there is nothing to resolve for %q: a %s has no outcome, and the next call takes it", rec.Key.String(), rec.Kind)
	case err != nil:
		return err
	case settled.Version == 0:
		c.Note("released %s: the next call runs", name)
	case settled.Resume:
		c.Note("released %s: the next call continues after step %s", name, render.Printable(settled.Steps[len(settled.Steps)-1].Name))
	case settled.ValueOmitted > 0:
		c.Note("resolved %s: %s until %s; duplicates get an error, because no result was given", name, settled.State, until())
	default:
		c.Note("resolved %s: %s, replayed until %s", name, settled.State, until())
	}
	return nil
}

// answer returns the value from which a record of its kind answers repeats, made of what
// the person gave. Nil means that repeats are told that it was not kept. What the kind's
// reader could not read is refused.
func (c *resolveCommand) answer(ctx context.Context, s idem.Store, rec *idem.Record, given []byte) ([]byte, error) {
	isHTTP := rec.Kind == "http" || rec.Imported() && c.status != 0
	if !isHTTP && (c.status != 0 || len(c.headers) > 0) {
		return nil, app.Usage("--status and --header are for a key of an HTTP request: this one is of kind %q", rec.Kind)
	}
	if c.raw && rec.Kind != "func" && !rec.Imported() && slices.Contains(records.KindNames(), rec.Kind) {
		return nil, app.Usage("--raw is for a function that returns []byte: this key is of kind %q", rec.Kind)
	}
	// JSON has no byte order mark, so an editor added it. In other content it may be intended.
	if text := spelling.Text(given); !c.raw && rec.Kind != runlog.Kind && json.Valid(text) && !slices.ContainsFunc(c.headers, namesUTF16) {
		given = text
	}
	switch {
	case c.retry:
		return nil, nil
	case rec.Kind == runlog.Kind && c.completed:
		return runlog.Told(ctx, s, rec, true, given, c.retention)
	case rec.Kind == runlog.Kind:
		return runlog.Told(ctx, s, rec, false, []byte(c.failed), c.retention)
	case !c.completed:
		return nil, nil
	case isHTTP:
		return c.response(given)
	case rec.Kind == "inbox" && given != nil:
		return nil, app.Usage("a handled message has no value: omit --value-file")
	case rec.Kind == "inbox":
		return []byte("{}"), nil
	case given == nil || c.raw || json.Valid(given):
		return given, nil
	}
	return nil, app.Fail(app.ExitUsage, "--raw, if the function returns []byte", "value file: it is not JSON, which Do requires")
}

// response is what the service would have answered, in the form in which repeats find
// it.
func (c *resolveCommand) response(body []byte) ([]byte, error) {
	if c.status == 0 {
		if body != nil || len(c.headers) > 0 {
			return nil, app.Fail(app.ExitUsage, "--status 201, or what the service would have answered", "a response needs a status")
		}
		return nil, nil
	}
	r := idemhttp.Response{Status: c.status, Header: make(http.Header), Body: body}
	for _, line := range c.headers {
		name, value, found := strings.Cut(line, ":")
		if !found {
			return nil, app.Usage("--header %q is not a header: write one such as 'Location: /orders/7'", line)
		}
		r.Header.Add(name, strings.TrimSpace(value))
	}
	if r.Header.Get("Content-Type") == "" && len(body) > 0 {
		r.Header.Set("Content-Type", contentType(body))
	}
	if err := r.Validate(); err != nil {
		return nil, app.Usage("%w", err)
	}
	return r.MarshalBinary()
}

func namesUTF16(header string) bool { return strings.Contains(strings.ToLower(header), "utf-16") }

func contentType(body []byte) string {
	if json.Valid(body) {
		return "application/json"
	}
	return http.DetectContentType(body)
}
