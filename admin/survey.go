package admin

import (
	"context"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// Interrupted counts what interrupted attempts have left.
type Interrupted struct {
	// Count is how many of them need a person: nobody knows whether they did their work, and calls are refused.
	Count  int       `json:"count"`
	Oldest time.Time `json:"oldest_started_at,omitzero"` // of these
	// SettleBy is when the first of these runs out. From then on a call does its work again.
	SettleBy time.Time `json:"settle_by,omitzero"`
	// Retryable is how many the next call deals with by itself: see StateRetryable.
	Retryable int       `json:"retryable"`
	At        time.Time `json:"at"` // when the records were read
}

const (
	// surveyTime is for how long the result of a survey is good enough, at least: for as long as the survey took, too.
	surveyTime = 30 * time.Second
	// surveyWait is how long the first request waits for a result.
	surveyWait = time.Second
	// surveyPart is after how many records a survey rests, surveyRest times as long as it took to read them: it takes less
	// than a tenth of a core and of the disk.
	surveyPart = 1024
	surveyRest = 9
	maxRest    = time.Second
)

// survey finds interrupted attempts, for which all records have to be read. It does so in the background, and only if
// somebody asks.
type survey struct {
	judge   func() shown.Judge
	closing <-chan struct{}
	first   chan struct{} // closed when the first survey has ended
	work    sync.WaitGroup

	mu     sync.Mutex
	busy   bool
	closed bool
	last   *Interrupted // nil if there is no result yet
	began  time.Time
	ended  time.Time
}

// latest returns the latest result and has a new one made if it is old.
func (s *survey) latest() *Interrupted {
	select {
	case <-s.first:
	case <-s.closing:
	case <-time.After(surveyWait - time.Since(s.begin())):
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// begin begins a survey if it is time for one. It returns when the latest one has begun.
func (s *survey) begin() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.busy || time.Since(s.ended) < max(surveyTime, s.ended.Sub(s.began)) {
		return s.began
	}
	s.busy, s.began = true, time.Now()
	s.work.Go(func() {
		found := s.read()
		s.mu.Lock()
		defer s.mu.Unlock()
		if found != nil {
			s.last = found
		}
		if s.ended.IsZero() {
			close(s.first)
		}
		s.busy, s.ended = false, time.Now()
	})
	return s.began
}

// end waits for a survey under way, which ends with closing, and lets no other begin.
func (s *survey) end() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.work.Wait()
}

// read returns nil unless it has read every record.
func (s *survey) read() *Interrupted {
	judge := s.judge()
	sum, began, read := summary.New(judge.Now(), 1, nil), time.Now(), 0
	err := sum.Scan(context.Background(), judge, func() bool {
		if read += summary.ScanStep; read%surveyPart == 0 {
			select {
			case <-time.After(min(surveyRest*time.Since(began), maxRest)):
				began = time.Now()
			case <-s.closing:
				return false
			}
		}
		return true
	})
	if err != nil || !sum.Done {
		return nil
	}
	return (*Interrupted)(&sum.Attempts)
}
