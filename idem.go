// Package idem runs work once per key: a retry, a double click, a redelivered
// message or a rerun job gets the result of the first run instead of a second
// one. By default, records live in one local bbolt file and no server is needed.
//
// A service locks the file with [Open], as here. A command or cron job that may run
// several times concurrently calls [OpenShared] instead.
//
//	g, err := idem.Open("payments.db", idem.WithPolicy(idem.Payments))
//	if err != nil {
//		return err
//	}
//	defer g.Close()
//
//	key := idem.Key{Scope: "charge", ID: order.ID}
//	res, err := idem.Do(ctx, g, key, order, func(ctx context.Context, a *idem.Attempt) (Receipt, error) {
//		return provider.Charge(ctx, a.ChildKey("provider"), order)
//	})
//
// For HTTP handlers, the middleware of [github.com/idembolt/idem/idemhttp] makes that call for
// each request's Idempotency-Key header. [github.com/idembolt/idem/batch] makes it for each item of
// a list, and resumes where it stopped. [WithOncePer] runs a key once per day or other period.
//
// docs/tool.md builds a tool, and docs/service.md a service. docs/concepts.md defines the terms.
//
// # The TTL, the cache and the janitor
//
// A record's TTL is called its retention. The package's example runs these calls:
//
//	g, err := idem.Open("mail.db",
//		idem.WithRetention(time.Hour),
//		idem.WithBolt(idem.BoltConfig{CacheBytes: 8 << 20}),
//		idem.WithJanitor(idem.JanitorConfig{Interval: 5 * time.Minute}),
//	)
//	...
//	rec, err := g.Store().Get(ctx, key) // reads a record, or returns ErrNotFound
//	...
//	err = g.Forget(ctx, key) // deletes it, so that the key runs again
//
// An expired or deleted record can stay in the file until [BoltStore.Compact] erases it,
// which is not supported on Windows. For idemctl compact, a service without admin.Socket must stop.
//
// # Inspecting the file
//
// The command idemctl lists a program's records, reports what needs attention, and purges keys so
// that they run again:
//
//	idemctl ls --db payments.db
//	idemctl report --db payments.db
//	idemctl purge --db payments.db charge/order-1042
//
// The first two also read the file of a running service. For purge, a service that called [Open]
// must stop, or pass the option admin.Socket. See docs/inspecting.md.
//
// # Opening a store
//
//   - [Open] is for a service. It locks the file until [Guard.Close] and supports
//     transactions ([DoTx]).
//   - [OpenShared] is for commands and cron jobs. Several processes can use the
//     file concurrently, without transactions.
//   - [Start] takes any [Store], such as PostgreSQL or Redis for several machines.
//
// Open and OpenShared replay recent results from an LRU cache, 32 MiB unless
// [WithBolt] changes it. OpenShared has no such cache on Windows.
//
// All three run a [Janitor], which looks for expired records every minute
// ([WithJanitor]). [New] makes a guard without one. [Guard.Close] waits for running
// attempts, and [Guard.Shutdown] limits that wait.
//
// # Keys and inputs
//
// A [Key] is a Scope and an ID. The scope names the operation and, where there
// are tenants, the tenant: it is what keeps one caller's result from being
// replayed to another, so it is required and never defaulted.
//
// The input must be the same in every retry. [WithIgnoreFields] and
// [WithCompareFields] limit the comparison to some of its fields.
//
// Inputs are compared, and results stored, as JSON. A type of which JSON would lose a part,
// such as an unexported field, gets [ErrInvalidInput] before the work; see [WithLossyJSON].
//
// # What a duplicate gets
//
// [Do] writes a Processing record before the function runs and a final record
// after it. What a later call with the same key gets depends on what it finds:
//
//   - nothing, or an expired record: it runs, except that a restarted service still replays a
//     record during its grace period (see [BoltConfig]);
//   - Completed: the stored value, with Replayed set;
//   - Failed (see [Permanent]): a [*FailedError] with the stored message, which
//     also matches the errors named with [WithError];
//   - Processing: a [*InProgressError], or the result of the first call when
//     [WithWait] is given;
//   - Interrupted: the policy decides, see below;
//   - any of these with other input: a [*MismatchError] that names the parts.
//
// [WithRerunOnChange] and [WithForce] replace a finished record by a new run, and
// [Guard.Forget] removes it. None of them overrides a running or unresolved attempt.
// [Guard.Predict] returns what Do would do, and runs and writes nothing.
//
// # How a run ends
//
// A nil error completes the record. [Permanent] stores the failure. A plain
// error means that nothing happened: the key is released and a retry runs
// ([WithKeepFailure] keeps the error visible, and [WithBackoff] delays the retry), resuming after
// any finished [Step]. An error that leaves the outcome open ([Unknown], an ended
// context, a network timeout, a lost connection, a killed command, a panic) makes
// the record Interrupted, because a timeout from a payment provider does not mean
// "not charged". [Retryable] and [WithClassifier] change how an error is classified.
//
// # Interrupted attempts
//
// When the process dies in the middle of an attempt, nobody knows whether the
// work was done. idem usually detects the dead owner without waiting for its
// lease: by the file lock with Open, and by the owner's process identity with
// OpenShared. What then happens is chosen per operation with
// [Policy.OnInterrupted] or [WithRecovery]: [FailClosed] reports
// [*InterruptedError] until the key is resolved, with idemctl resolve or
// [Guard.Settle]; [Rerun] runs again; [Reconcile] queries the external system.
// An unresolved record stays for at least 90 days after the last call that it blocked.
//
// # Lease and retention
//
// The lease is how long a running attempt is trusted without a sign of life;
// it is renewed while the function runs. The retention is how long a finished
// record is replayed, by default for 24 hours, or for much longer in a tool: see
// [OpenShared]. They are separate settings of a [Policy]; see [WithPolicy] and
// [WithRetention]. With [WithSlidingRetention], the retention counts from the last
// call that named the key instead of from the end of its attempt, which suits a
// list that is processed repeatedly.
//
// # Monitoring
//
// A guard logs nothing without [WithLogger]. [WithObserver], [WithTracer] and
// [Guard.Counters] report its calls, and package admin lets idemctl change and
// watch the store of a running service.
//
// # Testing
//
// A guard on a [MemoryStore] needs no file. To advance time, create the guard, in memory or on a
// file, inside synctest.Test and call time.Sleep: records and leases then expire without waiting.
// The package examples simulate a crash and a duplicate in flight.
//
// # Limits
//
// idem promises at most one live attempt per key while the record is retained,
// not exactly-once execution: an effect outside the store and its record cannot
// commit together. The file belongs to one machine and a local file system, and
// is incomplete without its journal until it is closed. After a failed sync, a
// store that Open holds returns [ErrPoisoned] until it is opened again.
package idem

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of a key's two halves and of a record's fields, in bytes.
const (
	MaxScopeBytes = 128
	MaxIDBytes    = 255

	// MaxValueBytes bounds a stored value. A run whose value is larger is
	// recorded as Completed without it; every call gets ErrValueNotKept.
	// DoTx fails instead, and commits nothing.
	MaxValueBytes = 16 << 20

	maxKindBytes  = 32
	maxOwnerBytes = 256
	maxTraceBytes = 128
	maxErrorBytes = 4 << 10
	maxNoteBytes  = 1 << 10
)

// Key names one intent. Two keys are the same only if both halves are equal.
// The zero value is not valid.
type Key struct {
	// Scope names the operation and, where there are tenants, the tenant:
	// 1 to 128 bytes of ASCII letters, digits and "._:@-". Hash names that
	// may not fit, such as email addresses, because replacing or cutting characters
	// can give two tenants one scope:
	//
	//	fmt.Sprintf("orders:%x", sha256.Sum256([]byte(account)))
	Scope string
	// ID tells intents of one scope apart: 1 to 255 bytes of valid UTF-8
	// without control characters.
	ID string
}

// String returns the text form scope/id. It is unambiguous because a scope
// cannot contain a slash. It is not escaped: an ID may hold any printable
// character a client chose.
func (k Key) String() string { return k.Scope + "/" + k.ID }

// clone returns the key in memory of its own, for what outlives the call. Fasthttp and Fiber use the memory of a header again for the next
// request, and so would change the keys of a map.
func (k Key) clone() Key {
	text := k.String()
	return Key{Scope: text[:len(k.Scope)], ID: text[len(k.Scope)+1:]}
}

// ChildKey derives an idempotency key for a call to another system. It depends on
// the key and the name only, so every attempt of one intent sends the same one,
// and a ReconcileFunc can tell which one was sent. It has 32 hexadecimal digits.
func (k Key) ChildKey(name string) string {
	key := k.String()
	h := sha256.New()
	fmt.Fprintf(h, "idem child key\x00%d\x00%s%s", len(key), key, name)
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// ParseKey reads the text form scope/id. It returns a *KeyError if the text has
// no slash or either half is not valid.
func ParseKey(s string) (Key, error) {
	scope, id, found := strings.Cut(s, "/")
	if !found {
		return Key{}, &KeyError{Key: Key{ID: s}, Reason: RejectNoScope, Detail: "a key is written scope/id"}
	}
	k := Key{Scope: scope, ID: id}
	return k, k.Validate()
}

// These are part of the format of IDFor, so they do not follow the limits of Key.
const (
	maxItemID     = 255
	hashMark      = "#sha256:"
	maxItemPrefix = maxItemID - len(hashMark) - 2*sha256.Size
)

// IDFor returns a valid Key.ID for any non-empty text, such as a URL or a path. A text that is a valid id is its own id. One
// that is too long or unprintable, or that contains "#sha256:", gets a readable prefix and its SHA-256, so different texts
// get different ids. Apply IDFor once: it hashes its own hashed results again.
//
// idemctl each derives the ids of its items by the same rule, which is a stored format and will not change.
func IDFor(text string) string {
	if len(text) <= maxItemID && utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl) && !strings.Contains(text, hashMark) {
		return text
	}
	prefix := strings.Map(func(r rune) rune {
		if r == utf8.RuneError || unicode.IsControl(r) {
			return '?'
		}
		return r
	}, text[:min(len(text), maxItemPrefix)])
	sum := sha256.Sum256([]byte(text))
	return prefix + hashMark + hex.EncodeToString(sum[:])
}

// scopeAdvice names an encoding that fits any name into a scope and keeps different names apart.
const scopeAdvice = "; to include an arbitrary name, use its SHA-256 in hexadecimal"

// Validate returns a *KeyError that says which rule the key breaks, or nil.
func (k Key) Validate() error {
	reject := func(r RejectReason, detail string) error {
		return &KeyError{Key: k, Reason: r, Detail: detail}
	}
	switch {
	case k.Scope == "":
		return reject(RejectNoScope, "the scope is empty: name the operation, and the tenant if there is one")
	case k.ID == "":
		return reject(RejectMissing, "the id is empty")
	case len(k.Scope) > MaxScopeBytes:
		return reject(RejectTooLong, fmt.Sprintf("the scope has %d bytes, at most %d are allowed", len(k.Scope), MaxScopeBytes)+scopeAdvice)
	case len(k.ID) > MaxIDBytes:
		return reject(RejectTooLong, fmt.Sprintf("the id has %d bytes, at most %d are allowed", len(k.ID), MaxIDBytes))
	case strings.IndexFunc(k.Scope, notScopeRune) >= 0:
		return reject(RejectCharset, `the scope may hold only ASCII letters, digits and "._:@-"`+scopeAdvice)
	case isPrintableASCII(k.ID): // the usual case, without decoding
	case !utf8.ValidString(k.ID):
		return reject(RejectCharset, "the id is not valid UTF-8")
	case strings.IndexFunc(k.ID, unicode.IsControl) >= 0:
		return reject(RejectCharset, "the id holds a control character")
	}
	return nil
}

func isPrintableASCII(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

func notScopeRune(r rune) bool {
	switch {
	case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9':
		return false
	}
	return !strings.ContainsRune("._:@-", r)
}

// State says how far the work of a record has come. The zero value is not a
// valid state.
type State uint8

const (
	// Processing: an attempt has claimed the key and has not finished.
	Processing State = iota + 1
	// Completed: the work was done; Value answers repeats.
	Completed
	// Failed: the work failed for good; Error answers repeats.
	Failed
	// Interrupted: an attempt ended and nobody knows whether the work was done.
	Interrupted
)

// States lists every valid state in order.
func States() []State { return []State{Processing, Completed, Failed, Interrupted} }

// Finished reports whether the work has an outcome, that is, whether s is Completed or Failed.
func (s State) Finished() bool { return s == Completed || s == Failed }

// String returns the lower-case name, or "state(n)" for a value that is not one.
func (s State) String() string {
	switch s {
	case Processing:
		return "processing"
	case Completed:
		return "completed"
	case Failed:
		return "failed"
	case Interrupted:
		return "interrupted"
	}
	return fmt.Sprintf("state(%d)", uint8(s))
}
