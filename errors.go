package idem

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/human"
)

// Errors of Do and of everything built on it.
var (
	// ErrInProgress is returned while another attempt holds the key, or while the key is not due
	// under WithBackoff. From a guarded call, the error is a *InProgressError.
	ErrInProgress = errors.New("in progress elsewhere")
	// ErrNotDue is returned while a key waits after a failure, under WithBackoff. No attempt is
	// running. The error is a *InProgressError, so it also matches ErrInProgress.
	ErrNotDue = errors.New("not due after a failure")
	// ErrHeldByCaller is returned at once to a function that asks for the key which it
	// holds itself: to wait would be for ever. It is recognised by the context that the
	// function was given, not by one that was made anew.
	ErrHeldByCaller = errors.New("the caller itself holds the key")
	// ErrMismatch is returned when the key was used before with other content.
	// The error is a *MismatchError.
	ErrMismatch = errors.New("key was used with other content")
	// ErrOvertaken is returned to a call with WithRerunOnChange and WithWait if a later call has
	// claimed the key with another input. The function did not run. Do not retry the call: as a new
	// one, it would replace the newer input. The error also wraps a *MismatchError.
	ErrOvertaken = errors.New("a later call has overtaken this one")
	// ErrInterrupted is returned when an attempt ended with its outcome unknown.
	// The error is a *InterruptedError.
	ErrInterrupted = errors.New("an earlier attempt was interrupted, its outcome is unknown")
	// ErrFailed is returned for a failure that is recorded, by the call that ran the
	// function and by every repeat. The error is a *FailedError.
	ErrFailed = errors.New("failed for good")
	// ErrNotInterrupted is returned by Guard.Settle for a key that is in progress or
	// finished.
	ErrNotInterrupted = errors.New("the key is not interrupted")
	// ErrNotRecorded is returned together with the function's result when the
	// result could not be written down. A repeat will not see it. Unless it originates in Step, the
	// error is a *NotRecordedError.
	ErrNotRecorded = errors.New("outcome was not recorded")
	// ErrLeaseLost is the cause of the function's context when another attempt
	// took the key over or the lease could not be renewed in time.
	ErrLeaseLost = errors.New("lease lost")
	// ErrValueNotKept is returned when the work was done but its value was too
	// large, or could not be encoded, and was not stored. From Step, it means
	// that only that step was done. A function can also pass it on from an inner
	// call, so a key's work is done only if its Record.State is Completed.
	ErrValueNotKept = errors.New("done, but its result was not kept")
	// ErrNoRoom is returned by Step when the steps of the attempt leave no room for
	// another one, see MaxSteps, MaxStepBytes and Attempt.KeepRoom. It did not run.
	ErrNoRoom = errors.New("there is no room for another step")
	// ErrUndecodable is returned on a repeat when the stored value does not fit
	// the type asked for. The work does not run again. From Step, it means that
	// the work is unfinished.
	ErrUndecodable = errors.New("stored result cannot be decoded")
	// ErrInvalidKey is returned for a key that breaks a rule. The error is a
	// *KeyError.
	ErrInvalidKey = storage.ErrInvalidKey
	// ErrInvalidInput is returned for an argument that cannot be used, such as an input that cannot
	// be fingerprinted, a nil function or an empty verdict. Most errors for an invalid option or
	// configuration match no sentinel error.
	ErrInvalidInput = storage.ErrInvalidInput
	// ErrInvalidPolicy is returned for a policy that breaks a rule. The error is
	// a *PolicyError.
	ErrInvalidPolicy = errors.New("invalid policy")
	// ErrTxEnded is returned by a transaction whose function has returned.
	ErrTxEnded = storage.ErrTxEnded
	// ErrNoTransactions is returned by DoTx for a store that has none.
	ErrNoTransactions = errors.New("store has no transactions")
)

// Errors of a Store.
var (
	// ErrNotFound is returned by Get and Delete when the key has no live record.
	ErrNotFound = storage.ErrNotFound
	// ErrConflict is returned by Create when the key has a live record, and by
	// Swap and Delete when its version is not the one given. A key that Do gets again with
	// another input is ErrMismatch instead.
	ErrConflict = storage.ErrConflict
	// ErrInvalidRecord is returned by Create and Swap for a record that breaks a
	// limit. Nothing was written.
	ErrInvalidRecord = storage.ErrInvalidRecord
	// ErrFull is returned by Create when the store has reached a limit of its
	// own, and by every write that finds the disk full. The store still opens, and recorded keys
	// replay. Expiry continues where the file system allows a reserve, but a purge can stop until
	// some space is freed.
	//
	// A call that returns only ErrFull has not run its work. Work that was admitted can still lose
	// its outcome, mostly with large results or many callers, and its error then also matches
	// ErrNotRecorded. That does not stop later keys, so stop taking work when both match.
	ErrFull = storage.ErrFull
	// ErrClosed is returned by a store after its Close, except by a TransientStore, which remains
	// usable. A closed guard returns it instead of starting an attempt, but still replays while its
	// store is usable.
	ErrClosed = storage.ErrClosed
	// ErrReadOnly is returned by writing methods of a store opened for reading.
	ErrReadOnly = storage.ErrReadOnly
	// ErrBusy is returned by BoltStore.Compact while others are in its way. Nothing is wrong: later it may go.
	ErrBusy = storage.ErrBusy
	// ErrPoisoned is returned by every method after a write whose outcome is
	// unknown, or after the file was replaced. Opening again reads the truth.
	// The error is a *PoisonedError.
	ErrPoisoned = storage.ErrPoisoned
	// ErrLocked is returned when the file is held by another process and the
	// time to wait for it is over. The error is a *LockedError.
	ErrLocked = storage.ErrLocked
	// ErrUnavailable is returned by a store on a server that could not be asked: the server is down, or has no connection left.
	// Nothing was written, and a later call may succeed.
	ErrUnavailable = storage.ErrUnavailable
	// ErrCorrupt is returned when stored bytes are damaged. It never means "absent".
	ErrCorrupt = storage.ErrCorrupt
	// ErrJournal is returned on opening when the journal beside the file is missing,
	// does not belong to it, or does not continue it: the file is an older copy. Both
	// are left as they are. See BoltConfig.GiveUpJournal and idemctl reset-journal.
	ErrJournal = storage.ErrJournal
	// ErrFormat is returned when the file or a record was written in a format
	// that this build does not know.
	ErrFormat = storage.ErrFormat
	// ErrElsewhere is returned for a store that lacks some of its records, because package migrate
	// has moved them away or has yet to copy them in. New, Open, Start, Do and Forget return it.
	ErrElsewhere = storage.ErrElsewhere
	// ErrNotIdem is returned when the path holds something that is not an idem
	// store. It is left untouched.
	ErrNotIdem = storage.ErrNotIdem
	// ErrInsecure is returned when the file can be read or written by other
	// users and the configuration asks to refuse that.
	ErrInsecure = storage.ErrInsecure
)

// RejectReason says why a key was refused. It is a small fixed set, so that
// refusals can be counted by reason.
type RejectReason string

// The reasons for which a key is refused.
const (
	RejectMissing RejectReason = "missing"
	RejectNoScope RejectReason = "no-scope"
	RejectTooLong RejectReason = "too-long"
	RejectCharset RejectReason = "charset"
	RejectFormat  RejectReason = "format" // it is not written as the caller asks for

	// RejectNoCredentials means that the key may be valid, but its request has none of the listed credentials.
	RejectNoCredentials RejectReason = "no-credentials"
)

// RejectReasons lists every reason.
func RejectReasons() []RejectReason {
	return []RejectReason{RejectMissing, RejectNoScope, RejectTooLong, RejectCharset, RejectFormat, RejectNoCredentials}
}

// KeyError says which rule a key breaks. It matches ErrInvalidKey.
type KeyError struct {
	Key    Key
	Reason RejectReason
	Detail string
}

// Error says it in one line.
func (e *KeyError) Error() string { return "invalid key: " + e.Detail }

// Is reports whether target is ErrInvalidKey.
func (e *KeyError) Is(target error) bool { return target == ErrInvalidKey }

// PolicyError names the field of a Policy and the rule it breaks. It matches
// ErrInvalidPolicy.
type PolicyError struct {
	Field string
	Rule  string
}

// Error says it in one line.
func (e *PolicyError) Error() string { return "invalid policy: " + e.Field + " " + e.Rule }

// Is reports whether target is ErrInvalidPolicy.
func (e *PolicyError) Is(target error) bool { return target == ErrInvalidPolicy }

// InProgressError says that another attempt holds the key, or that the key is not due under
// WithBackoff. It matches ErrInProgress, and in the second case also ErrNotDue.
type InProgressError struct {
	Record Record
	// RetryAfter is a hint: at least a second, at most half a minute. For a key that is not due,
	// it is the rest of the wait.
	RetryAfter time.Duration
}

// Error says it in one line.
func (e *InProgressError) Error() string {
	if h := e.Record.Failures; !h.retryAt().IsZero() {
		cause, _, _ := strings.Cut(h.LastError, "\n") // a command's second line is its output
		return fmt.Sprintf("%q is waiting after failure %d, retry after %s: %s", e.Record.Key.String(), h.Count, e.RetryAfter, cause)
	}
	return fmt.Sprintf("%q is in progress elsewhere, retry after %s", e.Record.Key.String(), e.RetryAfter)
}

// Is reports whether target is ErrInProgress, or ErrNotDue for a key that waits after a failure.
func (e *InProgressError) Is(target error) bool {
	return target == ErrInProgress || target == ErrNotDue && !e.Record.Failures.retryAt().IsZero()
}

// MismatchError says that the key was used before with other content. It
// matches ErrMismatch. Its text names the parts that differ, never their
// content.
type MismatchError struct {
	Record Record
	// Parts are the names of the parts of the input that differ, sorted. For a row, a state, a
	// token, a lock or a debounce record, which never answers a call, the only part is "kind".
	Parts []string
}

// Error says it in one line.
func (e *MismatchError) Error() string {
	if !kind.StandsForWork(e.Record.BuiltinKind()) {
		return fmt.Sprintf("%q holds a record of kind %q, which is no idempotency key: use another scope", e.Record.Key.String(), e.Record.Kind)
	}
	return fmt.Sprintf("%q was used with different input: %q", e.Record.Key.String(), e.Parts)
}

// Is reports whether target is ErrMismatch.
func (e *MismatchError) Is(target error) bool { return target == ErrMismatch }

// InterruptedError says that an attempt ended with its outcome unknown: the
// process died, the function timed out, panicked or said so. It matches
// ErrInterrupted, and the error of the function if this call ran it.
type InterruptedError struct {
	Record Record
	// Cause is the function's error if this call ran the function, that of the
	// ReconcileFunc if it asked one, else nil.
	Cause error
}

// Error says it in one line.
func (e *InterruptedError) Error() string {
	msg := fmt.Sprintf("attempt %d of %q%s was interrupted, its outcome is unknown",
		e.Record.Attempt, e.Record.Key.String(), human.Label(e.Record.Label))
	switch {
	case e.Cause != nil:
		return msg + ": " + e.Cause.Error()
	case e.Record.Error != "":
		return msg + ": " + e.Record.Error
	}
	return msg
}

// Is reports whether target is ErrInterrupted.
func (e *InterruptedError) Is(target error) bool { return target == ErrInterrupted }

// Unwrap returns Cause.
func (e *InterruptedError) Unwrap() error { return e.Cause }

// FailedError is a failure that is recorded. The first call gets it as every repeat does:
// it matches ErrFailed, and those errors named by WithError that the function's error
// matched.
type FailedError struct {
	Record Record
	// Cause is the error of the function if this call ran it, else nil. The FailedError
	// does not match it, for a repeat has none.
	Cause error

	named []error
}

// Error says it in one line, the same in the first call and in repeats. It quotes the stored text,
// which has only the scheme and host of each URL.
func (e *FailedError) Error() string {
	return fmt.Sprintf("%q failed: %s", e.Record.Key.String(), e.Record.Error)
}

// Is reports whether target is ErrFailed or one of the named errors.
func (e *FailedError) Is(target error) bool {
	return target == ErrFailed || matchesAny(e.named, target)
}

// NotRecordedError says that the function ran but its outcome could not be
// written down. The result that comes with it is real. It matches
// ErrNotRecorded, the store's error and the function's error.
type NotRecordedError struct {
	Key   Key
	Store error // why the write failed
	Func  error // what the function returned, or nil
}

// Error says it in one line.
func (e *NotRecordedError) Error() string {
	msg := fmt.Sprintf("outcome of %q was not recorded: %v", e.Key.String(), e.Store)
	if e.Func != nil {
		return msg + "; the function returned: " + e.Func.Error()
	}
	return msg
}

// Is reports whether target is ErrNotRecorded.
func (e *NotRecordedError) Is(target error) bool { return target == ErrNotRecorded }

// Unwrap returns the store's and the function's error.
func (e *NotRecordedError) Unwrap() []error {
	if e.Func == nil {
		return []error{e.Store}
	}
	return []error{e.Store, e.Func}
}

// LockedError names the process that holds the file. It matches ErrLocked.
// Programs that may run several times at once should use OpenShared instead of Open.
type LockedError struct {
	Path    string
	PID     int    // 0 if it cannot be known
	Command string // short name of that process, "" if it cannot be known

	shareable bool // the caller used Open, and is not evidently a service
}

// Error says it in one line.
func (e *LockedError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s is locked", e.Path)
	switch {
	case e.PID == os.Getpid():
		b.WriteString(" by this process, which has opened it already")
	case e.PID != 0:
		fmt.Fprintf(&b, " by pid %d", e.PID)
		if e.Command != "" {
			fmt.Fprintf(&b, " (%s)", e.Command)
		}
	default:
		b.WriteString(" by another process")
	}
	if e.shareable && e.PID != os.Getpid() {
		b.WriteString("; to share the file, use idem.OpenShared in every process" +
			" (transactions and outboxes need idem.Open: use one process, or close the file between uses)")
	}
	return b.String()
}

// Is reports whether target is ErrLocked.
func (e *LockedError) Is(target error) bool { return target == ErrLocked }

// PoisonedError says what made the store refuse all further work. It matches
// ErrPoisoned and the cause.
type PoisonedError struct {
	Path  string
	Cause error
}

// Error says it in one line.
func (e *PoisonedError) Error() string {
	return fmt.Sprintf("%s is poisoned, reopen it to continue: %v", e.Path, e.Cause)
}

// Is reports whether target is ErrPoisoned.
func (e *PoisonedError) Is(target error) bool { return target == ErrPoisoned }

// Unwrap returns the cause.
func (e *PoisonedError) Unwrap() error { return e.Cause }

const (
	maxErrorNames     = 16
	maxErrorNameBytes = 64
)

// namedError is an error that records know by a name: see WithError.
type namedError struct {
	name   string
	target error
}

type namedErrors []namedError

func (all namedErrors) validate() error {
	if len(all) > maxErrorNames {
		return fmt.Errorf("WithError is given %d times, at most %d are allowed", len(all), maxErrorNames)
	}
	for i, n := range all {
		switch {
		case n.name == "" || len(n.name) > maxErrorNameBytes:
			return fmt.Errorf("WithError: the name %q must have 1 to %d bytes", n.name, maxErrorNameBytes)
		case n.target == nil:
			return fmt.Errorf("WithError: the error %q is nil", n.name)
		case slices.ContainsFunc(all[:i], func(other namedError) bool { return other.name == n.name }):
			return fmt.Errorf("WithError: the name %q is given twice", n.name)
		}
	}
	return nil
}

// namesOf returns the names of those that err matches.
func (all namedErrors) namesOf(err error) (names []string) {
	for _, n := range all {
		if errors.Is(err, n.target) {
			names = append(names, n.name)
		}
	}
	return names
}

// named returns the errors with these names. One that this program does not know is left
// out.
func (all namedErrors) named(names []string) (found []error) {
	for _, n := range all {
		if slices.Contains(names, n.name) {
			found = append(found, n.target)
		}
	}
	return found
}

// matchesAny reports whether one of the errors matches the target.
func matchesAny(errs []error, target error) bool {
	return slices.ContainsFunc(errs, func(err error) bool { return errors.Is(err, target) })
}

// failed is the error of a recorded failure. cause is nil if this call has not run the
// function.
func (g *Guard) failed(rec Record, cause error) error {
	return &FailedError{Record: rec, Cause: cause, named: g.settings.errors.named(rec.ErrorNames)}
}

// storedError returns the text that a record keeps of an error. It masks before it cuts, because
// the beginning of a URL does not always show which part is the password.
func storedError(err error) string {
	return cutText(human.MaskURLs(Internal.WithoutLabel(err)), maxErrorBytes)
}

// rememberedError is an error that was read back.
type rememberedError struct {
	Text  string   `json:"text"`
	Names []string `json:"names,omitempty"`
	named []error
}

func (e *rememberedError) Error() string        { return e.Text }
func (e *rememberedError) Is(target error) bool { return matchesAny(e.named, target) }

// RememberError returns what can be kept of an error, as the result of a step for
// instance: its text, with only the scheme and host of each URL and cut to 4 KiB, and which of the
// errors named by WithError it matches. RecallError reads it.
func (a *Attempt) RememberError(err error) string {
	enc, encErr := json.Marshal(rememberedError{Text: storedError(err), Names: a.guard.settings.errors.namesOf(err)})
	if encErr != nil {
		panic(encErr) // strings always encode
	}
	return string(enc)
}

// RecallError returns an error like the one that RememberError was given.
func (a *Attempt) RecallError(remembered string) error {
	e := &rememberedError{}
	if json.Unmarshal([]byte(remembered), e) != nil || e.Text == "" {
		return errors.New(remembered) // an earlier build has kept the text alone
	}
	e.named = a.guard.settings.errors.named(e.Names)
	return e
}

// StoreCause returns, for logs, what the store has said in an error of a call: without the
// key that the guard wrapped around it, and without the function's error. Errors about
// one record quote its key, so of them only the kind is kept.
func StoreCause(err error) error {
	var lost *NotRecordedError
	var failed *storeCallError
	switch {
	case errors.As(err, &lost):
		err = lost.Store
	case errors.As(err, &failed):
		err = failed.err
	}
	if errors.Is(err, ErrPoisoned) {
		return err
	}
	for _, kind := range []error{ErrCorrupt, ErrFormat, ErrInvalidRecord} {
		if errors.Is(err, kind) {
			return kind
		}
	}
	return err
}

// storeCallError is a failure of the store in a call with a key.
type storeCallError struct {
	op  string
	key Key
	err error
}

func (e *storeCallError) Error() string { return fmt.Sprintf("%s %q: %v", e.op, e.key.String(), e.err) }
func (e *storeCallError) Unwrap() error { return e.err }
