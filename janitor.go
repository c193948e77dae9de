package idem

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/core/rules"
)

// JanitorConfig configures a Janitor.
type JanitorConfig struct {
	// Interval is how often expired records are looked for. 0 means one minute.
	Interval time.Duration
	// Batch is how many records are removed in one write. 0 means 256.
	Batch int
	// Pause is the shortest pause between two batches of one round. The janitor
	// also pauses as long as the last batch took, so that it never takes more
	// than half of the store's time. 0 means 5 ms.
	Pause time.Duration
	// OnRound is called after every round with the number of records removed
	// and the error that ended the round, if any. It must not close the janitor
	// or its guard, which wait for it. It is not called for the round in
	// Guard.Close. Nil means not to report.
	OnRound func(removed int, err error)
}

func (c JanitorConfig) withDefaults() (JanitorConfig, error) {
	if c.Interval < 0 || c.Batch < 0 || c.Pause < 0 {
		return c, errors.New("janitor: Interval, Batch and Pause must not be negative")
	}
	if c.Interval == 0 {
		c.Interval = time.Minute
	}
	if c.Batch == 0 {
		c.Batch = 256
	}
	if c.Pause == 0 {
		c.Pause = 5 * time.Millisecond
	}
	return c, nil
}

// Janitor removes expired records of a store in the background. A round that
// finds nothing writes nothing, unless it shrinks a file that is mostly free.
//
// To spare the disk, it removes most records of a file in bulk, so a record can
// stay for a day after it has expired, or for weeks in a running service. Its key is
// nevertheless free from its ExpiresAt, unless a grace period keeps it; see BoltConfig.Grace.
type Janitor struct {
	store  Store
	config JanitorConfig
	after  func(context.Context) // called after every round
	cancel context.CancelFunc
	done   sync.WaitGroup
	began  time.Time
	swept  bool // a round was completed; read it after Close
}

// StartJanitor starts a janitor; its Close stops it. The first round begins
// after one interval. It returns an error if the store is nil or a field of c negative.
func StartJanitor(store Store, c JanitorConfig) (*Janitor, error) {
	return startJanitor(store, c, func(context.Context) {})
}

func startJanitor(store Store, c JanitorConfig, after func(context.Context)) (*Janitor, error) {
	if store == nil {
		return nil, errors.New("janitor: it needs a store")
	}
	c, err := c.withDefaults()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	j := &Janitor{store: store, config: c, after: after, cancel: cancel, began: time.Now()}
	j.done.Go(func() { j.run(ctx) })
	return j, nil
}

// Close stops the janitor and waits for it. It returns nil and may be called
// more than once.
func (j *Janitor) Close() error {
	j.cancel()
	j.done.Wait()
	return nil
}

func (j *Janitor) run(ctx context.Context) {
	// While a file shrinks, the next round takes the place of the wait, so rounds end as often as ever.
	for wait, extra := j.config.Interval, time.Duration(0); retry.Sleep(ctx, wait); {
		removed, shrinking, err := j.round(ctx, time.Now().Add(extra))
		if wait, extra = j.config.Interval, 0; shrinking {
			wait, extra = min(j.config.Pause, j.config.Interval), j.config.Interval
		}
		j.after(ctx)
		j.swept = j.swept || ctx.Err() == nil
		if ctx.Err() == nil && j.config.OnRound != nil {
			j.config.OnRound(removed, err)
		}
	}
}

// round removes all that is due by now, in batches. Until end, it also continues while the store
// shrinks its file. shrinking reports that the store has not finished that.
func (j *Janitor) round(ctx context.Context, end time.Time) (removed int, shrinking bool, err error) {
	for {
		var unfinished atomic.Bool
		began := time.Now()
		n, err := j.store.Expire(rules.ResumableHousekeeping(ctx, &unfinished), j.config.Batch)
		removed, shrinking = removed+n, err == nil && unfinished.Load()
		more := n >= j.config.Batch || shrinking && time.Now().Before(end)
		if err != nil || !more || !retry.Sleep(ctx, max(j.config.Pause, time.Since(began))) {
			return removed, shrinking, err
		}
	}
}

const (
	// closingTime is the least time that a closing round may use.
	closingTime = 50 * time.Millisecond
	// closingWait is how long one of its batches waits for a busy file or an unavailable server.
	closingWait = 500 * time.Millisecond
)

// closingRound stands in for a janitor that was stopped before it completed a round. It may last as long as the janitor ran:
// removing a record is cheaper than writing it, so a program that always exits early still keeps up.
func (g *Guard) closingRound(ctx context.Context) {
	j := g.janitor
	if j.swept || ctx.Err() != nil {
		return
	}
	budget := max(closingTime, time.Since(j.began))
	g.expireFor(ctx, budget)
	ctx, cancel := context.WithTimeout(ctx, min(budget, closingWait))
	defer cancel()
	g.sweep(ctx)
}

// openingRound makes up for the closing round of a program that exited without Close.
func (g *Guard) openingRound() {
	if g.janitor != nil && slices.ContainsFunc(storesOf[*BoltStore](g.store), func(s *BoltStore) bool { return s.db.Reader().LeftOpen() }) {
		g.expireFor(context.Background(), closingWait)
	}
}

// expireFor removes expired records until none is left or the budget is spent.
func (g *Guard) expireFor(ctx context.Context, budget time.Duration) {
	j := g.janitor
	for end, more := time.Now().Add(budget), true; more; {
		batch, cancel := context.WithTimeout(ctx, closingWait)
		removed, err := g.store.Expire(rules.Housekeeping(batch), j.config.Batch)
		more = err == nil && removed == j.config.Batch && time.Now().Before(end)
		if batch.Err() != nil || errors.Is(err, ErrLocked) || errors.Is(err, ErrReadOnly) || errors.Is(err, ErrClosed) {
			err = nil // left to the next process
		}
		cancel()
		g.reportRound(removed, err)
	}
}

// withExpiry makes the writers of a shared file its janitor: every 16th write, by whichever process, removes up to 32 expired
// records after fn, and so does one that finds the store full. The file's version counts the writes.
func withExpiry(ctx context.Context, fn func(*BoltStore) error) func(*BoltStore) error {
	const every, mostTurns = 16, 512 // SkipVersions looks like any number of writes
	return func(file *BoltStore) error {
		before := file.db.Version()
		err := fn(file)
		if turns := min(file.db.Version()/every-before/every, mostTurns); turns > 0 || errors.Is(err, ErrFull) {
			ctx, cancel := context.WithTimeout(ctx, closingTime)
			defer cancel()
			_, _ = file.Expire(rules.Housekeeping(ctx), 2*every*max(1, int(turns))) // must not change fn's outcome; a later write tries again
		}
		return err
	}
}
