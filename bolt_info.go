package idem

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/clock"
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
	// Loss is set while the store rejects keys whose records may have been lost to corruption. It is a key in text form;
	// passing that key to BoltStore.Discard accepts the loss.
	Loss string `json:"loss,omitempty"`
	// Warnings are things a person should know, for instance a file that other
	// users can read.
	Warnings []string `json:"warnings"`
	// Notes are facts that need no repair, such as a migration, or a server whose failover can lose work. The admin API sets them.
	Notes []string `json:"notes,omitempty"`
	// Codes maps the text of each warning and note to a code, such as "clock". A later release may
	// reword a text, but keeps its code. docs/json.md lists the codes.
	Codes map[string]string `json:"codes,omitempty"`
	// CacheHits and CacheMisses count the finished records that were read from the cache, and from
	// the file, since the store was opened. A new key is neither. Both stay zero without a cache.
	CacheHits   int64 `json:"cache_hits,omitzero"`
	CacheMisses int64 `json:"cache_misses,omitzero"`
	// CacheUsedBytes is the estimated size of the cached records, at most BoltConfig.CacheBytes.
	CacheUsedBytes int64 `json:"cache_used_bytes,omitzero"`
}

// Info describes the store. See BoltInfo.
func (s *BoltStore) Info(ctx context.Context) (BoltInfo, error) { return s.info(ctx, s.db.Info) }

// BriefInfo is s.Info for a caller that does not need Records, RecordBytes and UsedBytes. They are
// math.MaxInt64 if the store would have to read the file to sum them.
func (door) BriefInfo(ctx context.Context, s *BoltStore) (BoltInfo, error) {
	return s.info(ctx, s.db.BriefInfo)
}

func (s *BoltStore) info(ctx context.Context, read func(context.Context) (engine.Info, error)) (BoltInfo, error) {
	about, err := read(ctx)
	if err != nil {
		return BoltInfo{}, s.err(err)
	}
	info := BoltInfo{
		Path: s.path, ID: about.ID, Format: about.Format, Created: about.Created, Mode: about.Stat.Mode().Perm(),
		FileBytes: about.Stat.Size(), UsedBytes: about.Used, RecordBytes: about.Bytes, Records: about.Items,
		MaxRecords: s.config.MaxRecords, MaxBytes: s.config.MaxBytes,
		Version: about.Version, Now: s.Now(), Ahead: max(0, about.Ahead), SnapshotOf: about.SnapshotOf, SnapshotAt: about.SnapshotAt,
		Behind: max(0, -about.Ahead), NoJournal: about.NoLog, Warnings: []string{}, Codes: map[string]string{},
		CacheHits: s.events.cacheHits.Load(), CacheMisses: s.events.cacheMisses.Load(), CacheUsedBytes: s.cache.Used(),
	}
	if until := s.db.Clock().GraceUntil(); info.Now.Before(until) {
		info.GraceUntil = until
	}
	warn := func(code, text string) { info.Warnings, info.Codes[text] = append(info.Warnings, text), code }
	if warning := s.db.Reader().LossWarning(); warning != "" {
		info.Loss = s.db.Reader().Loss()
		warn(naming.CodeLoss, warning)
	}
	if about.Wide {
		warn(naming.CodeWideMode, fmt.Sprintf("the file has mode %04o: other users can read or write it; unless a group shares it on purpose, make it 0600", info.Mode))
	}
	if warning := clockWarning(-about.Ahead); warning != "" {
		warn(naming.CodeClock, warning)
	}
	if about.Tolerated != nil {
		warn(naming.CodeCorrupt, fmt.Sprintf("the file was corrupt when it was opened (%v): the disk may be failing, and idemctl check shows what is left to repair", about.Tolerated))
	}
	if about.NearLimit {
		warn(naming.CodeSizeLimit, "the file is close to 1 GiB, the largest size that this 32-bit process can map")
	}
	if about.NoLog != "" {
		warn(naming.CodeNoJournal, noJournalWarning(about.NoLog))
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
	about, err := w.store.db.BriefInfo(ctx)
	if err != nil || about.NoLog == w.told {
		return nil //nolint:nilerror // see above
	}
	if w.told = about.NoLog; w.told == "" {
		return nil
	}
	if about.LacksSpaceForLog() {
		return fmt.Errorf("%w: %s", ErrFull, noJournalWarning(w.told))
	}
	return errors.New(noJournalWarning(w.told))
}
