package retry

import (
	"context"
	"time"
)

// FileLimit is how long one write may wait for its turn in a file. It outlasts a frozen disk and the line that forms meanwhile.
const FileLimit = 10 * time.Minute

// File is embedded by idem's file stores. A slow write there is waiting for the disk or for earlier writers, and succeeds when its
// turn comes, whereas a silent server may never answer.
type File struct {
	hurry    <-chan struct{}
	patience time.Duration // see Outlasting
	held     func() bool
}

// HurriedFile returns a File whose writes get only Limit once hurry is closed.
func HurriedFile(hurry <-chan struct{}) File { return File{hurry: hurry} }

func (f File) queueingFile() File { return f }

// Wait is the time that one store gets for a write that records finished work.
type Wait struct {
	retries time.Duration
	file    *File // nil for a store that is not a File
}

// WaitOf returns the Wait of an idem.Store. A store that wraps others counts as a File if all of them do.
func WaitOf[Store any](s Store) Wait {
	return Wait{retries: LimitFor(SessionTimeout(s)), file: fileOf(s)}
}

func fileOf[Store any](s Store) (file *File) {
	if OnServer(s) {
		return nil
	}
	switch s := any(s).(type) {
	case interface{ queueingFile() File }:
		found := s.queueingFile()
		return &found
	case interface{ Unwrap() []Store }:
		for _, inner := range s.Unwrap() {
			file = fileOf(inner)
			if file == nil {
				break
			}
		}
	}
	return file
}

// Longest is the most time that one write gets.
func (w Wait) Longest() time.Duration {
	if w.file != nil {
		return FileLimit + w.file.patience
	}
	return w.retries
}

type lastRetryKey struct{}

// Context returns the context of one write and its retries, which ends after LimitFor. In a File, that limit only makes the context
// Overdue, so that a waiting write keeps its place until FileLimit, or until stop is closed. stop may be nil.
func (w Wait) Context(parent context.Context, stop <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(parent, w.Longest())
	if w.file == nil {
		return ctx, cancel
	}
	timer := time.AfterFunc(w.retries, func() {
		defer cancel()
		select {
		case <-stop:
		case <-w.file.hurry:
		case <-ctx.Done():
		}
	})
	return context.WithValue(ctx, lastRetryKey{}, time.Now().Add(w.retries)), func() {
		timer.Stop()
		cancel()
	}
}

// Overdue reports whether ctx belongs to a write in a File whose time for retries has ended.
func Overdue(ctx context.Context) bool {
	last, ok := ctx.Value(lastRetryKey{}).(time.Time)
	return ok && !time.Now().Before(last)
}
