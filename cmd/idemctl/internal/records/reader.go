package records

import (
	"cmp"
	"context"
	"iter"
	"os"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/inspect/kinds"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/platform/disk"
	"github.com/idembolt/idem/internal/stores/capability"
)

const (
	// What is read in one opening of the file is bounded by time and by a number
	// of records, which begins small: a list is often only looked at.
	firstPage = 512
	largePage = 8192
	pageBytes = 4 << 20 // of values that are kept
)

// Reader reads a store without standing in the way of those who write: it
// holds the file only while it reads a page of records, never while the caller
// prints them. A pager at the other end of a pipe would block a service.
type Reader struct {
	app     *app.App
	store   *app.Handle
	Info    idem.BoltInfo // at the first opening
	Details bool          // sum up the values that a query does not omit, and keep none
	// parts counts the records met so far that hold a part of what belongs to another
	// one. They are no keys and are yielded only if ShowParts is set.
	parts     int64
	ShowParts bool
	kinds     map[string]bool // of the records read so far
	// Most is how many records are kept at a time.
	Most int
	// Only selects the records; nil selects all. A service does not send the rest.
	Only *selector.Matcher
	// Held reports that another process held the file at the first opening, and had no socket.
	Held bool
	// Served reports that a service answered at the first opening.
	Served bool
	// Snapshot, unless nil, is scanned instead of the store, which still judges the records.
	Snapshot idem.Store
	// Page, unless 0, is how many records the caller will take. The reader then skips chunks, so it may miss corrupt ones.
	Page int
	// Unsized leaves stored output out of the sizes.
	Unsized bool

	sizer      sizer
	retryables retryables
}

// Records is how many there are in the file, without the parts met so far.
func (r *Reader) Records() int64 { return r.Info.Records - r.parts }

// Opening says how a Reader first opens its store.
type Opening struct {
	// Locked is for a command that goes on to write. It fails early if another process holds the file.
	Locked bool
	// Brief lets a file omit the totals from Reader.Info. See idem.Internal.BriefInfo.
	Brief bool
}

// NewReader opens the file once, to learn what it is.
func NewReader(ctx context.Context, a *app.App) (*Reader, error) {
	return OpenReader(ctx, a, Opening{})
}

// OpenReader is NewReader with a choice of how to open the store.
func OpenReader(ctx context.Context, a *app.App, how Opening) (*Reader, error) {
	access := app.Read
	if how.Locked {
		access |= app.Locked
	}
	store, err := a.Open(ctx, access)
	if err != nil {
		return nil, err
	}
	r := &Reader{app: a, store: store, Most: largePage, kinds: make(map[string]bool)}
	err = r.With(ctx, func(s app.Store) (err error) {
		r.Held = app.IsHeld(s)
		_, r.Served = s.(*admin.Client)
		r.Info, err = readInfo(ctx, a, s, how.Brief)
		return err
	})
	return r, err
}

// readInfo describes the store, and tells the user if a migration makes its records incomplete.
func readInfo(ctx context.Context, a *app.App, s app.Store, brief bool) (info idem.BoltInfo, err error) {
	if brief {
		info, err = capability.BriefInfo(ctx, s)
	} else {
		info, err = s.Info(ctx)
	}
	if _, isService := s.(*admin.Client); !isService && capability.HasMoved(ctx, s) {
		capability.Note(&info, naming.CodeMigration, capability.MovedAway)
	}
	for _, note := range info.Notes {
		if info.Codes[note] == naming.CodeMigration {
			a.Note("%s.", note)
		}
	}
	return info, err
}

// With runs fn with the store open. fn may run twice: see app.Handle.Read.
func (r *Reader) With(ctx context.Context, fn func(app.Store) error) error {
	return r.store.Read(ctx, fn)
}

// LocalPath returns the path by which this process reaches the file. That is Info.Path, unless a service in a container reports it.
func (r *Reader) LocalPath() string {
	path := r.store.Path
	if socket, ok := strings.CutPrefix(path, "unix://"); ok {
		path = strings.TrimSuffix(socket, admin.SocketSuffix)
	}
	local, err := os.Stat(path)
	if err != nil { // it is an address
		return r.Info.Path
	}
	if reported, err := os.Stat(r.Info.Path); err == nil && os.SameFile(local, reported) {
		return r.Info.Path
	}
	absolute, _ := disk.AbsPath(path) // empty without a working directory
	return cmp.Or(absolute, path)
}

// Now is the time that ages are reckoned from.
func (r *Reader) Now() time.Time { return r.Info.Now }

// Offset converts between that time and dates.
func (r *Reader) Offset() shown.ClockOffset { return shown.OffsetOf(&r.Info) }

// Entries yields the records that q, Only and keep select, in key order, judged as they were
// when they were read. A record that cannot be read is yielded as damaged. An
// error ends the sequence. Without its value, the Size of a record includes its stored output.
//
// keep is called while the file is held, so it must not print. What it does not keep takes
// no memory.
func (r *Reader) Entries(ctx context.Context, q idem.Query, keep func(*Entry) bool) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		var page []Entry // its memory serves one page after the other
		taken := 0
		for size := firstPage; ; size = min(4*size, r.Most) {
			var last string
			var service *admin.Client // nobody waits for the file while it answers
			page = page[:0]
			wanted := largePage
			if r.Page > 0 {
				wanted = min(wanted, max(1, r.Page-taken))
				size = min(size, wanted)
			}
			err := r.With(ctx, func(s app.Store) (err error) {
				if service, _ = s.(*admin.Client); service != nil && r.Snapshot == nil {
					page, last, err = r.pageOf(ctx, service, q, wanted, keep, page[:0])
				} else {
					page, last, err = r.pageOfFile(ctx, s, q, size, keep, page[:0])
				}
				return err
			})
			next := cmp.Or(r.pastChunks(last), last)
			if err == nil {
				r.counter(q).reach(next)
			}
			for i := range page {
				if !yield(page[i], nil) {
					return
				}
			}
			if err != nil {
				yield(Entry{}, err)
				return
			}
			if last == "" {
				return
			}
			q.After, taken = next, taken+len(page)
			if service == nil && !retry.Sleep(ctx, app.YieldTime) {
				yield(Entry{}, context.Cause(ctx))
				return
			}
		}
	}
}

func (r *Reader) omits(builtinKind string) bool {
	return kind.Unlisted(builtinKind) && !r.ShowParts
}

// pageOfFile appends records to page until one of the bounds is reached. Then it returns the last key that it has read.
func (r *Reader) pageOfFile(ctx context.Context, s app.Store, q idem.Query, size int, keep func(*Entry) bool, page []Entry) (_ []Entry, last string, err error) {
	judge, began, held := shown.NewJudge(s), time.Now(), 0
	var e Entry // one for all: keep takes its address
	source := cmp.Or[idem.Store](r.Snapshot, s)
	counter := r.counter(q)
	only := counter.widen(r.Only)
	for rec, err := range only.Scan(ctx, source, q, func(kind, _ string, _ int) { r.kinds[kind] = true }) {
		if err != nil && rec.Key == (idem.Key{}) {
			return page, "", err
		}
		e = Entry{Found: judge.Look(ctx, rec, err), Offset: r.Offset()}
		r.kinds[e.Kind] = true
		if r.omits(e.BuiltinKind()) {
			r.parts++
			if key := rec.Key.String(); r.pastChunks(key) != "" {
				return page, key, nil
			}
		} else if selected, err := only.Selects(ctx, source, &e.Record, e.State); err != nil {
			return page, "", err
		} else if selected && !counter.takes(&e) {
			if q.OmitValues {
				e.Value = nil
			}
			if err := r.sumUp(ctx, s, q, &e, judge.Now()); err != nil {
				return page, "", err
			}
			if keep(&e) {
				page, held = append(page, e), held+len(e.Value)
			}
		}
		// Not after a damaged record, whose key may be none to go on from.
		if err == nil && (len(page) >= size || held >= pageBytes || time.Since(began) > app.PageTime) {
			return page, rec.Key.String(), nil
		}
	}
	return page, "", nil
}

// pageOf is pageOfFile for the store of a running service, which searches by itself. It sums up only
// the wanted number of records, because each can take a request. The caller will take no others.
func (r *Reader) pageOf(ctx context.Context, s *admin.Client, q idem.Query, wanted int, keep func(*Entry) bool, page []Entry) (_ []Entry, last string, err error) {
	counter, most := r.counter(q), largePage
	if r.Page > 0 && counter == nil { // else the records that are only counted would fill the page
		most = min(r.Page, largePage)
	}
	part, err := admin.Internal.Searcher(s).Search(ctx, q, counter.widen(r.Only), most)
	if err != nil {
		return page, "", err
	}
	var e Entry
	unlisted := 0
	for name, n := range part.Kinds {
		r.kinds[name] = true
		unlisted += n
	}
	for _, n := range part.Seen {
		unlisted -= n
	}
	if !r.ShowParts {
		r.parts += int64(unlisted)
	}
	for _, found := range part.Found {
		e = Entry{Found: found, Offset: r.Offset()}
		if counter.takes(&e) {
			continue
		}
		if len(page) < wanted {
			if err := r.sumUp(ctx, s, q, &e, s.Now()); err != nil {
				return page, "", err
			}
		}
		if !r.omits(found.BuiltinKind()) && keep(&e) {
			page = append(page, e)
		}
	}
	return page, part.Next, nil
}

// sumUp completes the size of a record, and replaces its value by a word on it if that is asked for.
func (r *Reader) sumUp(ctx context.Context, s idem.Store, q idem.Query, e *Entry, now time.Time) (err error) {
	if !r.Unsized && !r.ShowParts && (q.OmitValues || r.Details) {
		err = r.sizer.add(ctx, s, e)
	}
	if !r.Details {
		return err
	}
	if d := describe(e, now); d != nil {
		e.Detail = &kinds.Detail{Brief: d.Brief}
	}
	e.Value = nil
	return err
}

// pastChunks returns a key after all chunks of its scope if key is that of a chunk that a page skips, and otherwise "".
func (r *Reader) pastChunks(key string) string {
	if r.Page == 0 || r.ShowParts {
		return ""
	}
	for _, prefix := range []string{kind.HTTPChunk + "/" + kind.PartMark, kind.RunChunk + "/" + kind.PartMark} {
		if end := prefix + "g"; prefix < key && key < end { // a hexadecimal tag follows the mark
			return end
		}
	}
	return ""
}

// Listed sums up what a listing has met.
type Listed struct {
	Last    string // key of the last record listed
	Cut     bool   // the limit was reached and there is more
	Matched int64  // including those beyond the limit, if there are conditions
	Damaged int
	InGrace int
}
