// Package stored checks that data written by a release replays identically with the current code.
//
// tests/upgrade/record compiles this package against a release and runs every case twice: once to write a store,
// and once more on that store to record the release's own answers. Tests run the cases on the same store and
// require the same answers. A store is verified with the cases that it has answers for. Older
// stores cannot be recorded again, so never change the keys or inputs of a case: add another one.
package stored

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/idembolt/idem"
)

// FirstRelease has only file stores: no export, PostgreSQL, Redis or RPC.
const FirstRelease = "eda1c37"

// SecondRelease has no shared journals, and its exports have no buckets.
const SecondRelease = "ad5e184"

// ThirdRelease has no SQL markers.
const ThirdRelease = "92833ef"

// FourthRelease has no purge backups, and gives every file grace periods.
const FourthRelease = "2157fa0"

// Cases maps a name to calls that first write records and later meet them again. Cases run in the order of their names.
type Cases map[string]func(*Run)

// Answers holds what each case observed.
type Answers map[string][]string

// Run is one execution of a case.
type Run struct {
	*testing.T
	Guard *idem.Guard
	// Key belongs to this case alone.
	Key idem.Key
	// Writing is true while the store is being written, and false during a replay.
	Writing bool

	verifying bool // the store and its answers are an existing fixture
	answers   []string
	corrected map[string]string
}

// Corrected declares that an answer of a release was wrong, and gives the one that replaces it in this case.
func (r *Run) Corrected(released, current string) {
	if r.corrected == nil {
		r.corrected = map[string]string{}
	}
	r.corrected[released] = current
}

// retired marks a case whose records only earlier releases could write. New stores omit it.
func retired(c func(*Run)) func(*Run) {
	return func(r *Run) {
		if !r.verifying {
			r.Skip("only earlier releases could write this case")
		}
		c(r)
	}
}

// admit adds WithLossyJSON while the store is being written. Only that option lets a type with
// hidden values start a key, but its record must replay without it.
func (r *Run) admit(opts ...idem.CallOption) []idem.CallOption {
	if r.Writing {
		return append(slices.Clone(opts), idem.WithLossyJSON())
	}
	return opts
}

// Effect is the result of work. It reveals whether the work ran during the replay.
func (r *Run) Effect() string {
	if r.Writing {
		return "original"
	}
	return "executed during replay"
}

// Observe adds a line to the answers. Errors are reduced to their class, because their wording may change.
func (r *Run) Observe(values ...any) {
	words := make([]string, len(values))
	for i, v := range values {
		words[i] = fmt.Sprint(v)
		if err, ok := v.(error); ok {
			words[i] = r.class(err)
		}
		if len(words[i]) > 500 {
			words[i] = fmt.Sprintf("%d bytes, SHA-256 %x", len(words[i]), sha256.Sum256([]byte(words[i])))
		}
	}
	r.answers = append(r.answers, strings.ToValidUTF8(strings.Join(words, " "), "?"))
}

// expect is Observe for a value that is known in advance, so it also rejects a wrong answer of the release.
func expect[T comparable](r *Run, what string, got, want T) {
	r.Helper()
	r.Observe(what+":", got)
	if got != want {
		r.Errorf("%s: %s: got %v, want %v", r.Key, what, got, want)
	}
}

var errWork = errors.New("declined")

func (r *Run) class(err error) string {
	var mismatch *idem.MismatchError
	switch {
	case errors.As(err, &mismatch):
		return fmt.Sprint("mismatch in ", mismatch.Parts)
	case errors.Is(err, idem.ErrFailed):
		return "failed"
	case errors.Is(err, idem.ErrInterrupted):
		return "interrupted"
	case errors.Is(err, idem.ErrInProgress):
		return "in progress"
	case !errors.Is(err, errWork):
		r.Errorf("unexpected error: %v", err)
	}
	return "error"
}

// Check ends the test if err is not nil.
func Check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Join returns the union of several sets of cases.
func Join(sets ...Cases) Cases {
	all := Cases{}
	for _, set := range sets {
		maps.Copy(all, set)
	}
	return all
}

func (c Cases) run(t *testing.T, g *idem.Guard, writing bool) Answers {
	answers := Answers{}
	for _, name := range slices.Sorted(maps.Keys(c)) {
		t.Run(name, func(t *testing.T) {
			r := &Run{T: t, Guard: g, Key: idem.Key{Scope: "case", ID: name}, Writing: writing}
			c[name](r)
			answers[name] = r.answers
		})
	}
	return answers
}

// Write fills a new store.
func (c Cases) Write(t *testing.T, g *idem.Guard) { c.run(t, g, true) }

// Record replays the cases and saves their answers in a file.
func (c Cases) Record(t *testing.T, g *idem.Guard, file string) {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	Check(t, err)
	enc := json.NewEncoder(f)
	enc.SetIndent("", "\t")
	enc.SetEscapeHTML(false)
	Check(t, errors.Join(enc.Encode(c.run(t, g, false)), f.Close()))
}

// Verify replays every case that has answers in a file, and compares them.
func (c Cases) Verify(t *testing.T, g *idem.Guard, file string) {
	var want Answers
	Check(t, json.Unmarshal(Fixture(t, file), &want))
	if len(want) == 0 {
		t.Fatalf("%s has no answers", file)
	}
	recorded := Cases{}
	for name, lines := range want {
		recorded[name] = func(r *Run) {
			if c[name] == nil {
				r.Fatalf("%s has answers for this case, which no longer exists", file)
			}
			r.verifying = true
			c[name](r)
			if len(lines) == 0 || !slices.EqualFunc(lines, r.answers, r.sameAnswer) {
				r.Errorf("the release answered:\n%s\nthe current code answers:\n%s", strings.Join(lines, "\n"), strings.Join(r.answers, "\n"))
			}
		}
	}
	recorded.run(t, g, false)
}

var expiryHeader = regexp.MustCompile(`(Idempotency-Expires:)\[[^]]+ GMT]`)

// sameAnswer ignores the date in the expiry header, which follows the wall clock because the recorded files are far ahead of it.
// The cases that call Do compare the stored expiry.
func (r *Run) sameAnswer(released, current string) bool {
	if corrected, ok := r.corrected[released]; ok {
		released = corrected
	}
	return expiryHeader.ReplaceAllString(released, "$1") == expiryHeader.ReplaceAllString(current, "$1")
}

// Releases lists the commits whose stores are recorded in the repository at root, oldest first and
// without the given ones.
func Releases(t *testing.T, root string, except ...string) []string {
	list, err := os.ReadFile(filepath.Join(root, ".ci", "recorded"))
	Check(t, err)
	releases := slices.DeleteFunc(strings.Fields(string(list)), func(r string) bool { return slices.Contains(except, r) })
	if len(releases) == 0 {
		t.Fatal(".ci/recorded lists no release")
	}
	return releases
}

// ReleasesSince is Releases from the given commit on, which is the first to have some fixture.
func ReleasesSince(t *testing.T, root, first string) []string {
	releases := Releases(t, root)
	i := slices.Index(releases, first)
	if i < 0 {
		t.Fatalf(".ci/recorded does not list %s", first)
	}
	return releases[i:]
}

// Within runs the cases as parts of another one, which has set up something that they share.
func (c Cases) Within(r *Run) {
	for _, name := range slices.Sorted(maps.Keys(c)) {
		r.Key.ID = name
		r.Observe("# " + name)
		c[name](r)
	}
}
