package wal

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// fillingJournal is a journal on a disk that needs space to overwrite. After every write, it reads each
// state that a power cut could leave.
type fillingJournal struct {
	*testLog
	t       *testing.T
	room    int    // how many more bytes the disk accepts
	synced  []byte // the file at the last sync
	flushed uint64
	seen    [][]Batch // what the power cuts during the current call have left
}

func newFillingJournal(t *testing.T) *fillingJournal {
	l := &fillingJournal{testLog: newTestLog(t, testSegment), t: t, room: math.MaxInt}
	l.synced = l.content()
	l.Log.config.WriteAt = l.write
	l.Log.config.Sync = func(*os.File) error {
		l.synced = l.content()
		return nil
	}
	return l
}

func (l *fillingJournal) content() []byte {
	content, err := os.ReadFile(l.path)
	require.NoError(l.t, err)
	return content
}

func (l *fillingJournal) write(f *os.File, b []byte, at int64) (int, error) {
	n, err := f.WriteAt(b[:min(len(b), l.room)], at)
	require.NoError(l.t, err)
	l.room -= n
	l.cutPower()
	if n < len(b) {
		return n, syscall.ENOSPC
	}
	return n, nil
}

// cutPower reads the journal with each subset of the sectors that are not synced.
func (l *fillingJournal) cutPower() {
	cached := l.content()
	var dirty []int
	for at := 0; at < len(cached); at += sectorSize {
		if !bytes.Equal(cached[at:][:sectorSize], l.synced[at:][:sectorSize]) {
			dirty = append(dirty, at)
		}
	}
	file, err := os.OpenFile(l.path+".image", os.O_CREATE|os.O_WRONLY, 0o600)
	require.NoError(l.t, err)
	for subset := range 1 << len(dirty) {
		image := slices.Clone(l.synced)
		for i, at := range dirty {
			if subset&(1<<i) != 0 {
				copy(image[at:], cached[at:][:sectorSize])
			}
		}
		_, err := file.WriteAt(image, 0)
		require.NoError(l.t, err)
		got, err := Read(file.Name(), l.config, l.flushed)
		require.NoError(l.t, err)
		l.seen = append(l.seen, got.Batches)
	}
	require.NoError(l.t, file.Close())
}

// try appends a batch. Batches with the same value differ only in their first sector.
func (l *fillingJournal) try(name byte, value []byte) error {
	b := Batch{State: []byte{name}, Entries: []Entry{{Key: []byte("key"), Value: value}}}
	before := len(l.appended)
	err := l.Append(b)
	l.appended = append(l.appended, b) // until the answer, either outcome is right
	l.verify(before)
	if err != nil {
		require.ErrorIs(l.t, err, ErrNoSpace)
		l.appended = l.appended[:before]
	}
	l.cutPower()
	l.verify(len(l.appended))
	return err
}

// verify requires that each power cut has left only accepted batches, and at least so many.
func (l *fillingJournal) verify(least int) {
	for _, got := range l.seen {
		require.GreaterOrEqual(l.t, len(got), least, "a batch is lost")
		require.LessOrEqual(l.t, len(got), len(l.appended), "a rejected batch has come back")
		requireBatches(l.t, l.appended[:len(got)], got)
	}
	l.seen = nil
}

func (l *fillingJournal) erase() {
	if _, err := l.Erase(0, l.flushed); err != nil {
		require.ErrorIs(l.t, err, syscall.ENOSPC)
	}
	l.verify(len(l.appended))
}

// reuse leaves a flushed batch where the next one goes.
func (l *fillingJournal) reuse(value []byte) {
	for range 2 {
		require.NoError(l.t, l.try('o', value))
		l.flushed, l.appended = l.Generation(), nil
		l.Switch()
	}
}

func TestCrashAfterAWriteThatFindsNoSpace(t *testing.T) {
	t.Parallel()
	const valueBytes = 2*sectorSize + 100
	text, zeroes := bytes.Repeat([]byte("x"), valueBytes), make([]byte, valueBytes)
	pasts := map[string]func(*fillingJournal){
		"new":          func(*fillingJournal) {},
		"begun":        func(l *fillingJournal) { require.NoError(l.t, l.try('o', nil)) },
		"reused":       func(l *fillingJournal) { l.reuse(text) },
		"reused,begun": func(l *fillingJournal) { l.reuse(slices.Concat(text, text)); require.NoError(l.t, l.try('o', nil)) },
		"half erased":  func(l *fillingJournal) { l.reuse(text); l.room = 3 * sectorSize; l.erase() },
	}
	sequels := map[string]func(*fillingJournal){
		"retry":      func(*fillingJournal) {},
		"short":      func(l *fillingJournal) { require.NoError(l.t, l.try('s', nil)) },
		"erase":      (*fillingJournal).erase,
		"still full": func(l *fillingJournal) { l.room = 0; require.Error(l.t, l.try('f', nil)); l.erase() },
		"torn again": func(l *fillingJournal) { l.room = sectorSize + 20; _ = l.try('t', nil) },
		"switch": func(l *fillingJournal) {
			if l.IsEmpty() {
				require.NoError(l.t, l.try('e', nil))
			}
			l.Switch()
			l.erase()
		},
	}
	for past, prepare := range pasts {
		for sequel, proceed := range sequels {
			for _, value := range [][]byte{text, zeroes} {
				for room := 0; room < 3*sectorSize; room += sectorSize / 2 {
					t.Run(fmt.Sprintf("%s,%s,value=%d,room=%d", past, sequel, value[0], room), func(t *testing.T) {
						l := newFillingJournal(t)
						prepare(l)
						l.room = room
						_ = l.try('a', value)
						l.room = math.MaxInt
						proceed(l)
						l.room = math.MaxInt
						require.NoError(t, l.try('b', value))
					})
				}
			}
		}
	}
}

// The three syncs follow the torn batch, the erasure of its header, and the next batch.
func TestFailedSyncIsNoLackOfSpace(t *testing.T) {
	t.Parallel()
	for failing := 1; failing <= 3; failing++ {
		l, syncs := newFillingJournal(t), 0
		l.Log.config.Sync = func(*os.File) error {
			syncs++
			if syncs == failing {
				return syscall.ENOSPC
			}
			return nil
		}
		b := Batch{State: bytes.Repeat([]byte("x"), sectorSize)}
		l.room = sectorSize
		err := l.Append(b)
		if errors.Is(err, ErrNoSpace) {
			l.room = math.MaxInt
			err = l.Append(b)
		}
		require.ErrorIs(t, err, syscall.ENOSPC)
		require.NotErrorIs(t, err, ErrNoSpace)
		require.Equal(t, failing, syncs)
	}
}
