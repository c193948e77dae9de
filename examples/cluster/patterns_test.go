package main

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/token"
)

// action is a use of a pattern by one process.
type action func(*caller, context.Context) error

// pattern is a call that has one effect, however many callers make it.
type pattern struct {
	prepare, call action
	// stored counts the effects on the server. If it is nil, the callers count them.
	stored      func(*caller, context.Context) (int, error)
	perCaller   bool             // each caller has a separate effect
	unique      func(int) string // the table's unique column
	transaction bool             // it needs PostgreSQL without a wrapper
}

var patterns = map[string]pattern{
	"Insert":                         {call: (*caller).insert},
	"Insert, unique value":           {call: (*caller).insert, unique: strconv.Itoa},
	"Insert, abandoned unique value": {prepare: (*caller).abandonValue, call: (*caller).insert, unique: strconv.Itoa},
	"Update":                         updatePattern(nil),
	"Update, new unique value":       updatePattern(strconv.Itoa),
	"Update, same unique value":      updatePattern(func(int) string { return "same" }),
	"Delete":                         deletePattern(nil),
	"Delete, unique value":           deletePattern(strconv.Itoa),
	"Start":                          {call: (*caller).start},
	"Fire":                           {prepare: (*caller).start, call: (*caller).fire},
	"Allow":                          {call: (*caller).allow},
	"Issue":                          {call: (*caller).issue, stored: (*caller).usableTokens, perCaller: true},
	"Consume":                        {prepare: (*caller).issue, call: (*caller).consume},
	"Lock":                           {call: (*caller).lock, perCaller: true},
	"Do":                             {call: (*caller).do},
	"Step":                           {call: (*caller).step},
	"Begin":                          {call: (*caller).begin, stored: (*caller).intentKeys},
	"Done":                           {prepare: (*caller).begin, call: (*caller).done, stored: (*caller).removed},
	"Inbox":                          {call: (*caller).handle, stored: (*caller).committed, transaction: true},
	"DoTx":                           {call: (*caller).doTx, stored: (*caller).committed, transaction: true},
}

func updatePattern(unique func(int) string) pattern {
	return pattern{prepare: (*caller).insert, call: (*caller).update, stored: (*caller).updates, perCaller: true, unique: unique}
}

func deletePattern(unique func(int) string) pattern {
	return pattern{prepare: (*caller).insert, call: (*caller).delete, stored: (*caller).removed, unique: unique}
}

func (c *caller) insert(ctx context.Context) error {
	row, err := c.rows.Insert(ctx, c.key.ID, 0)
	return c.count(!row.Existing, err)
}

// abandonValue leaves an index record without its row, as a crash can.
func (c *caller) abandonValue(ctx context.Context) error {
	if err := c.insert(ctx); err != nil {
		return err
	}
	rec, err := c.guard.Store().Get(ctx, c.key)
	if err != nil {
		return err
	}
	return c.guard.Store().Delete(ctx, c.key, rec.Version)
}

func (c *caller) update(ctx context.Context) error {
	for {
		row, err := c.rows.Get(ctx, c.key.ID)
		if err == nil {
			_, err = c.rows.Update(ctx, c.key.ID, row.Version, row.Value+1)
		}
		if !errors.As(err, new(*table.ConflictError[int])) {
			return err
		}
	}
}

func (c *caller) updates(ctx context.Context) (int, error) {
	row, err := c.rows.Get(ctx, c.key.ID)
	if err == nil && c.unique != nil {
		row, err = c.rows.GetBy(ctx, c.unique(row.Value))
	}
	return row.Value, err
}

func (c *caller) delete(ctx context.Context) error {
	row, err := c.rows.Get(ctx, c.key.ID)
	if err == nil {
		err = c.rows.Delete(ctx, c.key.ID, row.Version)
	}
	if errors.Is(err, idem.ErrNotFound) {
		return nil
	}
	return c.count(true, err)
}

// removed allows that no caller was told of its success, because a deletion leaves no mark.
func (c *caller) removed(ctx context.Context) (int, error) {
	_, err := c.guard.Store().Get(ctx, c.key)
	if errors.Is(err, idem.ErrNotFound) {
		return max(1, int(c.counted.Load())), nil
	}
	return 0, err
}

func (c *caller) start(ctx context.Context) error {
	instance, err := c.states.Start(ctx, c.key.ID)
	return c.count(!instance.Existing, err)
}

func (c *caller) fire(ctx context.Context) error {
	result, err := c.states.Fire(ctx, c.key.ID, "PAID", nil)
	return c.count(result.Outcome == fsm.Applied, err)
}

func (c *caller) allow(ctx context.Context) error {
	decision, err := c.debouncer.Allow(ctx, c.key.ID)
	return c.count(decision.Allowed, err)
}

func (c *caller) issue(ctx context.Context) error {
	issued, err := c.tokens.Issue(ctx, "")
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.issued = append(c.issued, issued.Value)
	return nil
}

func (c *caller) usableTokens(ctx context.Context) (int, error) {
	for _, issued := range c.issued {
		if err := c.tokens.Consume(ctx, issued, ""); err != nil {
			return 0, err
		}
	}
	return len(c.issued), nil
}

func (c *caller) consume(ctx context.Context) error {
	err := c.tokens.Consume(ctx, c.issued[0], "")
	if errors.Is(err, token.ErrUsed) {
		return nil
	}
	return c.count(true, err)
}

func (c *caller) lock(ctx context.Context) error {
	held, err := c.locks.TryLock(ctx, c.key.ID)
	if err != nil {
		return err
	}
	c.counted.Add(1)
	return held.Unlock(ctx)
}

func (c *caller) do(ctx context.Context) error {
	_, err := idem.Do(ctx, c.guard, c.key, nil, func(context.Context, *idem.Attempt) (int64, error) {
		return c.counted.Add(1), nil
	}, idem.WithWait(0))
	return err
}

func (c *caller) step(ctx context.Context) error {
	_, err := idem.Do(ctx, c.guard, c.key, nil, func(ctx context.Context, a *idem.Attempt) (int64, error) {
		return idem.Step(ctx, a, "count", func(context.Context) (int64, error) { return c.counted.Add(1), nil })
	}, idem.WithWait(0))
	return err
}

func (c *caller) begin(ctx context.Context) error {
	intent, err := c.intents.Begin(ctx, c.key.ID)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.begun[intent.Key] = true
	return nil
}

func (c *caller) intentKeys(context.Context) (int, error) { return len(c.begun), nil }

func (c *caller) done(ctx context.Context) error {
	intent, err := c.intents.Begin(ctx, c.key.ID)
	if err != nil {
		return err
	}
	return intent.Done(ctx)
}

func (c *caller) handle(ctx context.Context) error {
	messages, err := idempg.NewInbox(c.guard.Store().(*idempg.Store), c.key.Scope, time.Hour)
	if err != nil {
		return err
	}
	_, err = messages.Handle(ctx, c.key.ID, c.insertEffect)
	return err
}

func (c *caller) doTx(ctx context.Context) error {
	_, err := idempg.DoTx(ctx, c.guard, c.key, nil, func(ctx context.Context, tx pgx.Tx) (bool, error) {
		return true, c.insertEffect(ctx, tx)
	})
	return err
}

func (c *caller) insertEffect(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, "INSERT INTO public.effects VALUES ($1)", c.key.Scope)
	return err
}

func (c *caller) committed(ctx context.Context) (rows int, err error) {
	err = c.sql.QueryRow(ctx, "SELECT count(*) FROM public.effects WHERE scope = $1", c.key.Scope).Scan(&rows)
	return rows, err
}
