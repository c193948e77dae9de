package idemsql

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/sleep"
)

const maxTries = 10

// retry calls try until again rejects its error. The pauses add up to between 1.3 and 2.6 seconds.
func retry(ctx context.Context, again func(error) bool, try func() error) error {
	for n, pause := 1, 5*time.Millisecond; ; n, pause = n+1, 2*pause {
		err := try()
		switch {
		case !again(err):
			return err
		case n == maxTries:
			return fmt.Errorf("gave up after %d tries: %w", n, err)
		case !sleep.For(ctx, pause/2+rand.N(pause/2)):
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

// transientStates are PostgreSQL's serialization_failure, deadlock_detected and lock_not_available.
var transientStates = []string{"40001", "40P01", "55P03"}

// transientTexts serve the drivers whose errors have no common method. A false match costs only a bounded number of retries.
var transientTexts = []string{
	"Error 1213",               // MySQL: deadlock
	"Error 1205",               // MySQL: lock wait timeout
	"Error 1020",               // MariaDB: write conflict under innodb_snapshot_isolation
	"database is locked",       // SQLITE_BUSY
	"database table is locked", // SQLITE_LOCKED
}

// transient reports whether err is a conflict with another transaction, and is not marked as permanent or unknown.
func transient(err error) bool {
	if err == nil || idem.Classify(err) != idem.OutcomeNothing {
		return false
	}
	var state interface{ SQLState() string }
	if errors.As(err, &state) && slices.Contains(transientStates, state.SQLState()) {
		return true
	}
	return slices.ContainsFunc(transientTexts, func(text string) bool { return strings.Contains(err.Error(), text) })
}
