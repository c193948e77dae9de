package guard_test

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

// droppingStore makes the writes of one state, but drops their answers for some time. meanwhile may change the first such record.
type droppingStore struct {
	*idem.MemoryStore
	retry.File
	state     idem.State
	until     time.Time
	meanwhile func(*idem.Record)
}

func (s *droppingStore) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	stored, err := s.MemoryStore.Create(ctx, rec)
	return s.answer(ctx, rec.State, stored, err)
}

func (s *droppingStore) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	stored, err := s.MemoryStore.Swap(ctx, version, rec)
	return s.answer(ctx, rec.State, stored, err)
}

func (s *droppingStore) answer(ctx context.Context, state idem.State, stored idem.Record, err error) (idem.Record, error) {
	if state != s.state || time.Now().After(s.until) {
		return stored, err
	}
	if err == nil && s.meanwhile != nil {
		s.meanwhile(&stored)
		if _, err := s.MemoryStore.Swap(ctx, stored.Version, stored); err != nil {
			return idem.Record{}, err
		}
	}
	return idem.Record{}, retry.Dropped(io.EOF)
}

func TestDroppedWrites(t *testing.T) {
	t.Parallel()
	resolve := func(r *idem.Record) { r.State, r.LeaseUntil, r.Note = idem.Failed, time.Time{}, "theirs" }
	takeOver := func(r *idem.Record) {
		r.State, r.Owner, r.LeaseUntil, r.Note = idem.Processing, "successor", time.Now().Add(time.Hour), "theirs"
	}
	for name, tt := range map[string]struct {
		dropped   idem.State
		during    time.Duration
		meanwhile func(*idem.Record)
		err       error
		runs      int
		left      idem.State // 0 for no record
	}{
		"claim":              {idem.Processing, 25 * time.Second, nil, nil, 1, idem.Completed},
		"claim, too long":    {idem.Processing, 35 * time.Second, nil, io.EOF, 0, 0},
		"claim, resolved":    {idem.Processing, time.Second, resolve, idem.ErrFailed, 0, idem.Failed},
		"claim, taken":       {idem.Processing, time.Second, takeOver, idem.ErrInProgress, 0, idem.Processing},
		"outcome":            {idem.Completed, 5 * time.Minute, nil, nil, 1, idem.Completed},
		"outcome, too long":  {idem.Completed, time.Hour, nil, idem.ErrNotRecorded, 1, idem.Completed},
		"outcome, corrected": {idem.Completed, time.Second, resolve, idem.ErrLeaseLost, 1, idem.Failed},
		"outcome, taken":     {idem.Completed, time.Second, takeOver, idem.ErrLeaseLost, 1, idem.Processing},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &droppingStore{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{}), state: tt.dropped, until: time.Now().Add(tt.during), meanwhile: tt.meanwhile}
				g, err := idem.New(s)
				require.NoError(t, err)
				key, runs := idem.Key{Scope: "job", ID: "1"}, 0
				_, err = idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (int, error) { runs++; return 0, nil })
				require.ErrorIs(t, err, tt.err)
				require.Equal(t, tt.runs, runs)
				rec, err := s.Get(t.Context(), key)
				require.Equal(t, tt.left, rec.State, err)
				require.Equal(t, tt.meanwhile != nil, rec.Note == "theirs")
			})
		})
	}
}
