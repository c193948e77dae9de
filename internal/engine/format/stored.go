package format

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// Stored is what an opening reads of a file.
type Stored struct {
	About   Identity
	State   State
	Machine clock.Machine
	Grace   time.Duration // see MetaGrace
	Runs    run.Set
	Lost    Losses
	Census  *SharedCensus // nil if it was left in the file
	HasLog  bool
	// LogSuffix is the result of Meta.LogSuffix.
	LogSuffix string
	// Abandoned reports that the file has MetaAbandoned.
	Abandoned bool
	// Snapshot reports that the file is a snapshot that has not been written to.
	Snapshot bool
	Origin   Origin
	Replaced []byte // see MetaReplaced

	Format    int
	Rewrites  uint32 // see Rewrite
	Tolerated error
	CleanRuns bool // see run.LoadChecked
}

// Reading specifies what ReadStored may skip.
type Reading struct {
	// Known are the runs of an earlier commit. Most commits keep them, and they take the longest.
	Known run.Set
	// LeaveCensus leaves a census of more than ShortCensus buckets in the file, unverified.
	LeaveCensus bool
}

// ReadStored reads what an opening needs.
func ReadStored(root pagewalk.Bucket, how Reading) (Stored, error) {
	s, err := readStored(root, how)
	if page, bare := err.(pagewalk.Problem); bare { //nolint:errorlint // a wrapped one has its explanation
		err = fmt.Errorf("%w: %w", storage.ErrCorrupt, page)
	}
	return s, err
}

func readStored(root pagewalk.Bucket, how Reading) (s Stored, err error) {
	if s.About, s.State, err = ReadMeta(root); err != nil {
		return s, err
	}
	if len(how.Known) > 0 && how.Known.IsListed(root) {
		s.Runs, s.CleanRuns = how.Known, true
	} else if s.Runs, s.CleanRuns, err = run.LoadChecked(root); err != nil {
		return s, err
	}
	meta, err := LoadMeta(root)
	if err != nil {
		return s, err
	}
	s.Format, s.Machine = meta.Format(), clock.DecodeMachine(meta.Get(MetaMachine))
	s.LogSuffix = meta.LogSuffix()
	s.HasLog, s.Snapshot = s.LogSuffix != "", meta.Get(MetaOrigin) != nil
	if s.Lost, err = DecodeLost(meta.Get(MetaLost)); err != nil {
		return s, err
	}
	s.Origin, _ = DecodeOrigin(meta.Get(MetaOrigin))
	s.Replaced, s.Abandoned = meta.Get(MetaReplaced), meta.Get(MetaAbandoned) != nil
	if grace := meta.Get(MetaGrace); len(grace) == 8 {
		s.Grace = time.Duration(binary.BigEndian.Uint64(grace))
	}
	if meta.Format() < Current && !s.HasLog && run.LacksList(root) {
		return s, fmt.Errorf("%w: the list of runs is missing", storage.ErrCorrupt)
	}
	if s.Tolerated = CheckCopies(root, meta, !s.CleanRuns); s.Tolerated != nil || meta.Format() < Current {
		s.Rewrites |= RewriteCopies
	}
	if StoredNotes.isMissing(root) || StoredHours.isMissing(root) {
		s.Rewrites |= RewriteCopies
	}
	if meta.Format() == First {
		s.Rewrites |= RewriteCensus
		counted, err := censusOfIndex(root, s.State)
		s.Census = counted.Shared()
		return s, err
	}
	if how.LeaveCensus && hasLongCensus(root) {
		return s, nil
	}
	var problem error
	s.Census, problem = loadCensus(root, s.Runs, s.State.Time.Now)
	if problem != nil {
		s.Rewrites |= RewriteCensus
		s.Tolerated = cmp.Or(s.Tolerated, problem)
	}
	return s, nil
}

// The parts of the file that the next commit writes anew, because they are corrupt or have an earlier format.
const (
	RewriteCopies = 1 << iota // the metadata, the run list and the table descriptors; also creates missing statistics
	RewriteCensus
)

// Rewrite is the first step of a commit, so a conversion to the current format is atomic.
func Rewrite(tx *bolt.Tx, m Meta, parts uint32, census func(root pagewalk.Bucket) Census, by *clock.Clock) error {
	if parts&RewriteCopies != 0 {
		if err := errors.Join(m.reset(tx), run.Rewrite(tx)); err != nil {
			return err
		}
		for _, name := range [][]byte{BucketCounts, BucketHours} {
			if _, err := checked.Create(tx, name); err != nil {
				return err
			}
		}
	}
	if parts&RewriteCensus != 0 {
		if _, err := checked.Empty(tx, BucketCensus); err != nil {
			return err
		}
		if err := census(checked.Root(tx)).Apply(tx, by); err != nil {
			return err
		}
	}
	return nil
}

// CheckCopies returns what is wrong with either copy of the values that the store depends on.
func CheckCopies(root pagewalk.Bucket, m Meta, runs bool) error {
	if m.Format() < Current {
		return nil
	}
	_, problem := MetaMirror.Read(root, string(MetaFormat))
	if problem == nil { // else the page may be unreadable
		if number, _ := root.Readable(BucketMeta).Get(MetaFormat, nil); !bytes.Equal(number.Value, encodeFormat(Current)) {
			problem = fmt.Errorf("bucket %s: the format number is corrupt", BucketMeta)
		}
	}
	if !runs {
		return problem
	}
	return errors.Join(problem, run.CheckCopies(root))
}
