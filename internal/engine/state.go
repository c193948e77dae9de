package engine

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// Bucket and key names of the file. Names that begin with "idem." are reserved; those of
// package run are not here.
var (
	bucketMeta   = []byte("idem.meta")
	bucketTree   = run.TreeBucket
	bucketExpiry = []byte("idem.expiry")
	bucketCounts = run.NotesBucket
	bucketHours  = []byte("idem.history")
	bucketCensus = []byte("idem.census")

	metaFormat  = []byte("format")
	metaID      = []byte("id")
	metaSecret  = []byte("secret")
	metaCreated = []byte("created")
	metaState   = []byte("state")
	metaMachine = []byte("machine")
	metaNoLog   = []byte("journal") // why the last service that needed a log had none
	metaOrigin  = []byte("origin")  // of a snapshot that nobody has written to yet
	metaLog     = []byte("log")     // there is a log beside the file that it cannot do without
)

// Formats of the file as a whole; see docs/format.md. The first change converts an earlier one: see DB.rewrite and earlier_format.go.
const (
	firstFormat = 1
	fileFormat  = 3
)

// identity is what a file says about itself, once and for all.
type identity struct {
	id      [16]byte
	secret  []byte
	created time.Time
}

// createBuckets fills a new file.
func createBuckets(tx *bolt.Tx, now time.Time, secret []byte) error {
	for _, name := range [][]byte{bucketTree, bucketExpiry, bucketCounts, bucketHours, bucketCensus} {
		if _, err := tx.CreateBucket(name); err != nil {
			return err
		}
	}
	random := make([]byte, 48)
	rand.Read(random)
	if secret != nil {
		copy(random[16:], secret)
	}
	return metadata{
		string(metaID):      random[:16],
		string(metaSecret):  random[16:],
		string(metaCreated): binary.BigEndian.AppendUint64(nil, uint64(clock.Micros(now))),
		string(metaState):   state{time: clock.State{Now: now}}.encode(),
	}.reset(tx)
}

// readMeta returns the identity and the state. Errors are as for loadMeta.
func readMeta(root pagewalk.Bucket) (identity, state, error) {
	bad := func(what string) (identity, state, error) {
		return identity{}, state{}, fmt.Errorf("%w: %s", storage.ErrCorrupt, what)
	}
	meta, err := loadMeta(root)
	if err != nil {
		return identity{}, state{}, err
	}
	for _, name := range [][]byte{bucketTree, bucketExpiry} {
		if _, err := readTree(root, nil).bucket(name); err != nil {
			return identity{}, state{}, err
		}
	}
	id, secret, created := meta.get(metaID), meta.get(metaSecret), meta.get(metaCreated)
	if len(id) != 16 || len(secret) != 32 || len(created) != 8 {
		return bad("its identity is missing")
	}
	about := identity{id: [16]byte(id), secret: secret, created: clock.FromMicros(int64(binary.BigEndian.Uint64(created)))}
	s, err := decodeState(meta.get(metaState))
	return about, s, err
}

// state is kept with every commit.
type state struct {
	version uint64      // highest ever given
	time    clock.State // of the store
	items   int64       // in the tree, without removals
	bytes   int64       // of these
	flushed uint64      // generation of the log that the file has all of
}

// encode returns the stored form: 8 bytes each of version, highest time, time until which a
// service was up, items, bytes and flushed generation, and beginning and end of each downtime.
func (s state) encode() []byte {
	var b []byte
	for _, v := range []int64{int64(s.version), clock.Micros(s.time.Now), clock.Micros(s.time.ServedUntil), s.items, s.bytes, int64(s.flushed)} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	for _, d := range s.time.Downtimes {
		b = binary.BigEndian.AppendUint64(b, uint64(clock.Micros(d.From)))
		b = binary.BigEndian.AppendUint64(b, uint64(clock.Micros(d.To)))
	}
	return b
}

// stateBytes is the size of the largest state.
const stateBytes = 6*8 + 16*clock.MaxDowntimes

func decodeState(b []byte) (state, error) {
	const fixed, each = 6 * 8, 2 * 8
	if withoutFlushed := fixed - 8; len(b) >= withoutFlushed && (len(b)-withoutFlushed)%each == 0 {
		// Of a build that had no log.
		b = slices.Insert(slices.Clone(b), withoutFlushed, make([]byte, 8)...)
	}
	if len(b) < fixed || (len(b)-fixed)%each != 0 {
		return state{}, fmt.Errorf("%w: the store's state has %d bytes", storage.ErrCorrupt, len(b))
	}
	at := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }
	s := state{
		version: uint64(at(0)), items: at(3), bytes: at(4), flushed: uint64(at(5)),
		time: clock.State{Now: clock.FromMicros(at(1)), ServedUntil: clock.FromMicros(at(2))},
	}
	for i := 6; 8*i < len(b); i += 2 {
		s.time.Downtimes = append(s.time.Downtimes, clock.Span{From: clock.FromMicros(at(i)), To: clock.FromMicros(at(i + 1))})
	}
	return s, nil
}

// follow takes over a newer version and time.
func (s *state) follow(newer state) {
	if newer.version >= s.version {
		s.version, s.time = newer.version, newer.time
	}
}
