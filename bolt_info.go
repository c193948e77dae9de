package idem

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/platform/procid"
)

// BoltInfo describes a store and its file.
type BoltInfo struct {
	Path        string      `json:"path"`
	ID          string      `json:"id"` // random, made with the file
	Format      int         `json:"format"`
	Created     time.Time   `json:"created_at"`
	Mode        fs.FileMode `json:"mode"`
	FileBytes   int64       `json:"file_bytes"`   // the size of the file
	UsedBytes   int64       `json:"used_bytes"`   // what of it is in use
	RecordBytes int64       `json:"record_bytes"` // what the records take
	Records     int64       `json:"records"`      // expired ones may be included until they are removed
	// MaxRecords and MaxBytes are the limits of whoever has the file open, see BoltConfig. 0 means none.
	MaxRecords int64     `json:"max_records"`
	MaxBytes   int64     `json:"max_bytes"`
	Version    uint64    `json:"version"` // of the newest durable write, journal included
	Now        time.Time `json:"store_time"`
	// Ahead is how far the store's time is ahead of the wall clock: more than
	// zero after the wall clock was set back.
	Ahead time.Duration `json:"ahead_ns"`
	// Behind is how far the store's time is behind the wall clock, after a forward
	// step that did not count as elapsed time.
	Behind time.Duration `json:"behind_ns,omitzero"`
	// GraceUntil is until when records stay that ran out while the service was
	// down. Zero if there is no such time now.
	GraceUntil time.Time `json:"grace_until,omitzero"`
	// SnapshotOf is the ID of the store that the file is a snapshot of, made at the wall-clock date SnapshotAt. It is "" once anything was
	// written to the file.
	SnapshotOf string    `json:"snapshot_of,omitempty"`
	SnapshotAt time.Time `json:"snapshot_at,omitzero"`
	// NoJournal is why the store works without its journal, or "".
	NoJournal string `json:"no_journal"`
	// ExpiredUnresolved is zero unless the file has removed an expired record that was Record.Unresolved.
	ExpiredUnresolved ExpiredKeys `json:"expired_unresolved,omitzero"`
	// Loss is set while the store rejects keys whose records may have been lost to corruption. It is a key in text form;
	// passing that key to BoltStore.Discard accepts the loss.
	Loss string `json:"loss,omitempty"`
	// Warnings are things a person should know, for instance a file that other
	// users can read.
	Warnings []string `json:"warnings"`
}

// ExpiredKeys describes expired records that a file has removed.
type ExpiredKeys struct {
	Count  uint64    `json:"count"`   // since the file was created
	LastAt time.Time `json:"last_at"` // the latest removal
	Keys   []string  `json:"keys"`    // the latest few, newest first
}

// Info describes the store. See BoltInfo.
func (s *BoltStore) Info(ctx context.Context) (BoltInfo, error) {
	about, err := s.db.Info(ctx)
	if err != nil {
		return BoltInfo{}, s.err(err)
	}
	info := BoltInfo{
		Path: s.path, ID: about.ID, Format: about.Format, Created: about.Created, Mode: about.Stat.Mode().Perm(),
		FileBytes: about.Stat.Size(), UsedBytes: about.Used, RecordBytes: about.Bytes, Records: about.Items,
		MaxRecords: s.config.MaxRecords, MaxBytes: s.config.MaxBytes,
		Version: about.Version, Now: s.Now(), Ahead: max(0, about.Ahead), SnapshotOf: about.SnapshotOf, SnapshotAt: about.SnapshotAt,
		Behind: max(0, -about.Ahead), NoJournal: about.NoLog, Warnings: []string{},
	}
	if until := s.db.Clock().GraceUntil(); info.Now.Before(until) {
		info.GraceUntil = until
	}
	lapses, err := s.db.Reader().Lapses(ctx)
	if err != nil {
		return BoltInfo{}, s.err(err)
	}
	info.ExpiredUnresolved = ExpiredKeys{Count: lapses.Count, LastAt: lapses.LastAt}
	for _, l := range lapses.Latest {
		info.ExpiredUnresolved.Keys = append(info.ExpiredUnresolved.Keys, l.Key)
	}
	if warning := s.db.Reader().LossWarning(); warning != "" {
		info.Loss, info.Warnings = s.db.Reader().Loss(), append(info.Warnings, warning)
	}
	if about.Wide {
		info.Warnings = append(info.Warnings, fmt.Sprintf("the file has mode %04o: other users can read or write it, make it 0600", info.Mode))
	}
	if warning := clockWarning(-about.Ahead); warning != "" {
		info.Warnings = append(info.Warnings, warning)
	}
	if about.Tolerated != nil {
		info.Warnings = append(info.Warnings, fmt.Sprintf("the file was corrupt when it was opened (%v): the disk may be failing, and idemctl check shows what is left to repair", about.Tolerated))
	}
	if about.NoLog != "" {
		info.Warnings = append(info.Warnings, noJournalWarning(about.NoLog))
	}
	return info, nil
}

// clockWarning describes a wall clock that is offset ahead of store time, or returns "" if the two agree.
func clockWarning(offset time.Duration) string {
	if offset.Abs() <= clock.Tolerance {
		return ""
	}
	direction := "behind"
	if offset < 0 {
		direction = "ahead of"
	}
	return fmt.Sprintf("the store's time is %s %s the clock: synchronize the clock, then run idemctl reset-clock if the difference remains",
		offset.Abs().Round(time.Second), direction)
}

func noJournalWarning(why string) string {
	return "the service works without its journal, so that every write takes longer: " + why
}

// journalWatch tells once of every new reason to go without a journal.
type journalWatch struct {
	store *BoltStore
	told  string
}

// look returns nil while there is nothing new. A store that cannot be read says so
// elsewhere.
func (w *journalWatch) look(ctx context.Context) error {
	about, err := w.store.db.Info(ctx)
	if err != nil || about.NoLog == w.told {
		return nil //nolint:nilerror // see above
	}
	if w.told = about.NoLog; w.told == "" {
		return nil
	}
	return errors.New(noJournalWarning(w.told))
}

// CheckArea is what a finding of Check is about.
type CheckArea string

// The areas that Check looks at, in this order.
const (
	CheckPages   CheckArea = "pages"
	CheckRecords CheckArea = "records"
	CheckIndex   CheckArea = "expiry index"
	CheckRuns    CheckArea = "runs"
	CheckTotals  CheckArea = "totals"
)

// CheckAreas lists the areas in order.
func CheckAreas() []CheckArea {
	return []CheckArea{CheckPages, CheckRecords, CheckIndex, CheckRuns, CheckTotals}
}

// Finding is one thing that is wrong in a file.
type Finding struct {
	Area   CheckArea `json:"area"`
	Key    string    `json:"key"` // text form of the key it is about, or ""
	Detail string    `json:"detail"`
}

// CheckReport is the result of Check.
type CheckReport struct {
	Pages        int `json:"pages"`
	Records      int `json:"records"`
	IndexEntries int `json:"index_entries"`
	Leases       int `json:"leases"`  // records in progress
	Alive        int `json:"alive"`   // those of them whose owner is not known to be gone
	Overdue      int `json:"overdue"` // and those whose lease is over
	// Findings holds the first 1,000 findings, Problems the number of all.
	Findings []Finding `json:"findings"`
	Problems int       `json:"problems"`
}

const maxFindings = 1000

// Check reads the whole file and reports what is wrong with its pages, records,
// expiry index, runs and totals. It repairs nothing and takes time linear in the size
// of the file, in one read transaction: the store can be used meanwhile, but the
// file grows by what is written. The error says why the check could not be made;
// what is wrong in the file is in the report.
func (s *BoltStore) Check(ctx context.Context) (CheckReport, error) {
	var r CheckReport
	checked, err := s.db.Check(ctx, recovery.Checker{
		Report: func(area recovery.Area, key []byte, problem error) {
			r.Problems++
			if len(r.Findings) < maxFindings {
				r.Findings = append(r.Findings, Finding{Area: CheckAreas()[area-1], Key: string(key), Detail: problem.Error()})
			}
		},
		Item: func(key, value []byte) error {
			r.Records++
			rec, err := decodeRecord(key, value, false)
			if err == nil && rec.State == Processing {
				r.Leases++
				if s.Alive(procid.OfOwner(rec.Owner)) {
					r.Alive++
				}
				if !s.LeaseRuns(rec) {
					r.Overdue++
				}
			}
			return err
		},
	})
	r.Pages, r.IndexEntries = checked.Pages, checked.IndexEntries
	return r, s.err(err)
}
