package idemsql

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

const maxTries = 10

// withRetries calls try until again rejects its error. The pauses add up to between 1.3 and 2.6 seconds.
func withRetries(ctx context.Context, again func(error) bool, try func() error) error {
	for n, pause := 1, 5*time.Millisecond; ; n, pause = n+1, 2*pause {
		err := try()
		switch {
		case !again(err):
			return err
		case n == maxTries:
			return fmt.Errorf("gave up after %d tries: %w", n, err)
		case !retry.Sleep(ctx, pause/2+rand.N(pause/2)):
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

// What a transient error reports. Only a wait can be for the function's own transaction.
const (
	conflicted = "conflicted with a concurrent transaction"
	blocked    = "waited too long for a lock, held by another transaction or, if it uses db instead of tx, by its own"
)

// transientStates are PostgreSQL's serialization_failure, deadlock_detected and lock_not_available.
var transientStates = map[string]string{"40001": conflicted, "40P01": conflicted, "55P03": blocked}

// transientTexts serve the drivers whose errors have no common method. A false match costs only a bounded number of retries.
var transientTexts = []struct{ text, meaning string }{
	{"Error 1213", conflicted},            // MySQL: deadlock
	{"Error 1020", conflicted},            // MariaDB: write conflict under innodb_snapshot_isolation
	{"Error 1205", blocked},               // MySQL: lock wait timeout
	{"database is locked", blocked},       // SQLITE_BUSY
	{"database table is locked", blocked}, // SQLITE_LOCKED
}

// transient reports whether err is caused by another transaction, and is not marked as permanent or unknown.
func transient(err error) bool {
	return err != nil && idem.Classify(retry.DisregardBroken(err)) == idem.OutcomeNothing && contention(err) != ""
}

// contention returns conflicted or blocked if err reports that, and otherwise "".
func contention(err error) string {
	var state interface{ SQLState() string }
	if errors.As(err, &state) && transientStates[state.SQLState()] != "" {
		return transientStates[state.SQLState()]
	}
	for _, known := range transientTexts {
		if strings.Contains(err.Error(), known.text) {
			return known.meaning
		}
	}
	return ""
}
