package view

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/disk"
)

// Journal is what an earlier holder has left in the journal, without the batches that the file has.
type Journal struct {
	wal.Recovered
	Exists bool
	Path   string       // of the journal, or where it should be
	State  format.State // of the last batch
	// Spent are the paths of the journals that a writer removes: a restore has set them aside, or the
	// file has all their batches and does not need them.
	Spent []string

	batches   []batchState
	uncounted bool // an earlier build has written it, which kept no census
}

type batchState struct {
	census format.Census
	counts format.Counts
}

// ReadJournal reads the journal of the store at path and makes it durable, because a partial flush must not get ahead of it. giveUp
// accepts that a journal is missing which the file needs.
func ReadJournal(path string, c wal.Config, found *format.Stored, giveUp bool) (*Journal, error) {
	left := &Journal{Recovered: wal.Recovered{Generation: found.State.Flushed}, Path: path + cmp.Or(found.LogSuffix, wal.Suffix)}
	for _, journalPath := range wal.Paths(path) {
		if err := left.read(journalPath, c, found); err != nil {
			return nil, err
		}
	}
	if found.HasLog && !left.Exists {
		if !giveUp {
			return nil, missingJournal(path, left.Path)
		}
		left.Generation += 2 // whose batches do not count any more, should they come back
		left.State = found.State
		left.State.Version += format.LostVersions
	}
	left.Joinable = left.Joinable && found.LogSuffix == wal.Suffix
	for _, b := range left.Batches {
		version, s, delta, counts, err := format.DecodeBatchState(b.State)
		if err == nil && version > found.State.Version {
			err = fmt.Errorf("%w: it was written for a file with version %d, this one has %d", wal.ErrForeign, version, found.State.Version)
		}
		if err != nil {
			return nil, JournalError(fmt.Errorf("read journal %s: %w", left.Path, err))
		}
		left.State.Follow(s)
		left.uncounted = left.uncounted || delta == nil
		left.batches = append(left.batches, batchState{delta, counts})
	}
	return left, nil
}

// read examines one of the paths at which the store can have a journal. Only the journal that the
// file names counts, because an outdated one under the other name looks like one without new
// batches. A file that names none has format 1, or is a copy from before its journal was begun.
func (j *Journal) read(journalPath string, c wal.Config, found *format.Stored) error {
	if wal.HasDigest(journalPath, found.Replaced) {
		j.Spent = append(j.Spent, journalPath)
		return nil
	}
	switch recovered, err := wal.Read(journalPath, c, found.State.Flushed); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return JournalError(err)
	case found.HasLog && journalPath == j.Path, !found.HasLog && !j.Exists && len(recovered.Batches) > 0:
		j.Exists, j.Path, j.Recovered = true, journalPath, recovered
	case len(recovered.Batches) == 0:
		j.Spent = append(j.Spent, journalPath)
	default:
		return fmt.Errorf("%w: %s has records that the file lacks, but the file's journal is %s: if it was renamed, rename it back; "+
			"otherwise restore the matching store file, or move it aside to abandon its records", storage.ErrJournal, journalPath, j.Path)
	}
	return nil
}

func missingJournal(path, journalPath string) error {
	advice := "put it back, or give it up with idemctl reset-journal, after which their work can run again; " +
		"if this file is a copy of a store in use, copy that with the snapshot command instead"
	if disk.IsMountPoint(path) {
		advice = "the store is mounted as a single file, so look for the journal next to the original file and mount that directory; " +
			"use idemctl reset-journal only if the journal is lost, because their work can then run again"
	}
	return fmt.Errorf("%w: %s is missing, and with it the newest records: %s", storage.ErrJournal, journalPath, advice)
}

// JournalError translates the errors of package wal into those of the store.
func JournalError(err error) error {
	switch {
	case errors.Is(err, wal.ErrCorrupt):
		return fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
	case errors.Is(err, wal.ErrFormat): // no checksum covers the number
		return storage.Advised(fmt.Errorf("%w, or %w: %w: if no newer release has used the store, run idemctl salvage NEW and the commands that it prints", storage.ErrFormat, storage.ErrCorrupt, err))
	case errors.Is(err, wal.ErrForeign):
		cause := strings.Replace(err.Error(), ": "+wal.ErrForeign.Error(), "", 1) // ErrJournal reports the same
		const abandon = "move that journal aside and run idemctl reset-journal to abandon its records"
		advice := "restore the matching store file, or " + abandon
		if errors.Is(err, wal.ErrGap) {
			advice = "restore the matching store file; only if the file was never replaced or copied back, " +
				"recover the records with idemctl salvage NEW and the commands that it prints; as a last resort, " + abandon
		}
		return fmt.Errorf("%w: %s: %s", storage.ErrJournal, cause, advice)
	}
	return err
}

// Newest returns the version and the time of the last change, in the file or in the journal.
func (j *Journal) Newest(file format.State) format.State {
	file.Follow(j.State)
	return file
}

func (r *Reader) replay(left *Journal) *Segment {
	s := NewSegment()
	for i, b := range left.Batches {
		s.replay(b, left.batches[i], r.Counter)
	}
	if last := left.State; last.Version > 0 {
		s.Last.Store(&last)
	}
	return s
}

// Follow adds a batch that another process has appended to the segment. It returns the batch's state, and the keys whose items or
// counts it changes. counter may be nil.
func (s *Segment) Follow(b wal.Batch, counter format.Counter) (state format.State, changed [][]byte, err error) {
	_, state, delta, counts, err := format.DecodeBatchState(b.State)
	if err != nil {
		return state, nil, err
	}
	s.replay(b, batchState{delta, counts}, counter)
	s.Last.Store(&state)
	for _, e := range b.Entries {
		changed = append(changed, e.Key)
	}
	for key := range counts.Keys {
		changed = append(changed, []byte(key))
	}
	return state, changed, nil
}

func (s *Segment) replay(b wal.Batch, state batchState, counter format.Counter) {
	for _, e := range b.Entries {
		e.Value = bytes.Clone(e.Value) // it lies in the buffer of whoever has read the journal
		s.Add(e)
	}
	if counter != nil {
		s.Counts.add(state.counts, counter, true)
	}
	s.Census.AddAll(state.census)
}

// Add adds a durable entry of the journal. Its value must not be changed any more.
func (s *Segment) Add(e wal.Entry) {
	if e.Mark {
		s.Counts.forget(e.Key)
	}
	s.Put(e.Key, memtable.Entry{Version: e.Version, Value: e.Value, NewKey: e.Mark})
}

// Reconcile marks the items of the journal that the file has newer. If the tree's item cannot be read, it returns the error when strict
// is set, and otherwise leaves the error to whoever reads that key.
func (r *Reader) Reconcile(left *Journal, strict bool) error {
	l := r.Current()
	items, _ := l.Active.Page(nil, nil, math.MaxInt)
	if len(items) == 0 {
		return nil
	}
	return r.file.Read(func(root pagewalk.Bucket) error {
		root.Remember()
		stored, tree, now := r.Stored(), format.ReadTree(root, l.Runs), r.Clock.Now()
		for _, it := range items {
			old, err := tree.Get(it.Key)
			if old != nil && !item.IsWhole(it.Key, old) {
				old, err = nil, r.CheckValue(it.Key, old)
			}
			doubtful := err != nil && it.Version <= stored.Version // the unreadable item may be newer
			if doubtful && strict {
				return err
			}
			if doubtful || stored.IsNewer(old, it.Version+1) {
				l.Active.Put(it.Key, memtable.Entry{Version: it.Version + 1, InFile: true})
			} else if left.uncounted {
				r.recount(l.Active, old, it.Value, now)
			}
		}
		return nil
	})
}

// recount enters into the census of a segment that one value has replaced another; nil stands for none.
func (r *Reader) recount(s *Segment, old, value []byte, now time.Time) {
	c := make(format.Census)
	if len(old) > item.HeadBytes {
		c.Leave(r.Clock, old, now)
	}
	if value != nil {
		c.Enter(value, now)
	}
	s.Census.AddAll(c)
}
