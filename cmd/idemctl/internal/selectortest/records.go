// Package selectortest checks that every command, the admin API and the web UI select the same records as a plain in-memory filter.
// It shares no code with the selector.
package selectortest

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/result"
)

// record is what the model knows of a stored record. Its times are hours before or after the start, plus half an hour, so that the
// duration of the test cannot move them across a cutoff.
type record struct {
	scope, id, kind, state   string
	created, active, expires int
	failure, result          string
	encoding                 encoding
	late                     bool // written by Finish, over an earlier version if rewritten is set
	rewritten                bool
	history                  bool // it first failed when it was created
	kept                     bool // a job may have listed it just now, or its period has not ended
}

// encoding is how a result is stored.
type encoding int

const (
	goJSON     encoding = iota // escapes <, > and &
	plainJSON                  // as JavaScript writes it
	asciiJSON                  // as Python writes it
	slashJSON                  // as PHP writes it
	acrossEdge                 // large, with the text across the boundary of two chunks
)

func (r *record) key() string { return r.scope + "/" + r.id }

// earlierError is the last error of a record that has a history, but no error now.
const earlierError = "no answer for pi_777"

// failingFor reports whether the record has been failing for so many hours.
func (r *record) failingFor(hours int) bool {
	if r.history {
		return r.state != "completed" && r.state != "expired" && r.created >= hours
	}
	return r.failure != "" && r.active >= hours
}

// Store is the model of a store, and the source of its selectors.
type Store struct {
	// OnServer means that a purge by age keeps further keys, as CheckAges describes.
	OnServer bool

	start   time.Time
	seed    uint64
	records []record
}

func scopes() []string { return []string{"charge", "charge:acme", "charge:acme-eu", "job"} }
func kinds() []string  { return []string{"func", "http", "run", "refund"} }
func texts() []string  { return []string{"pi_777", "pi_7", `<a href="/x">`, "Zürich & co", "order-1"} }
func states() []string {
	return []string{"completed", "failed", "interrupted", "retryable", "processing", "expired"}
}

func pick[T any](rng *rand.Rand, from ...T) T { return from[rng.IntN(len(from))] }

// Begin writes the older half of the records, including the large ones.
func Begin(t *testing.T, store idem.Store, seed uint64) *Store {
	t.Helper()
	s, rng := &Store{start: idem.StoreNow(store), seed: seed}, rand.New(rand.NewPCG(seed, 0))
	for i := range 160 {
		r := record{
			scope: scopes()[i%4], id: fmt.Sprintf(pick(rng, "order-%d", "order-%d", "a/ü %d"), i/4), kind: pick(rng, kinds()...),
			state: pick(rng, append(states(), "completed", "completed")...), created: 1 + rng.IntN(48), expires: rng.IntN(48),
			encoding: pick(rng, goJSON, plainJSON, asciiJSON, slashJSON), late: rng.IntN(2) == 0, rewritten: rng.IntN(2) == 0,
		}
		r.active, r.history = 1+rng.IntN(r.created), i%3 == 0
		switch r.state {
		case "expired":
			r.expires, r.late, r.result = -1, true, pick(rng, texts()...)
		case "completed":
			r.result = pick(rng, texts()...)
		case "processing":
			r.late = true
		default:
			r.failure = pick(rng, "card declined", "no answer", "exit 1\ndisk <full>", "exit 12")
			if r.kind == "run" {
				r.result = pick(rng, texts()...)
			}
		}
		s.records = append(s.records, r)
	}
	for i, kind := range []string{"http", "run", "http", "run"} {
		s.records = append(s.records, record{
			scope: scopes()[i], id: "large", kind: kind, state: "completed", created: 5, active: 5, expires: 5, result: texts()[i/2*3], encoding: acrossEdge,
		})
	}
	s.addJobs(t, store)
	for _, r := range s.records {
		if r.late && !r.rewritten {
			continue
		}
		if r.late {
			r.state, r.failure, r.result, r.expires = "failed", "card declined, no answer", "", 99
		}
		_, err := store.Create(t.Context(), s.encode(t, store, &r))
		require.NoError(t, err)
	}
	return s
}

// Finish writes the remaining records, some of which replace earlier ones.
func (s *Store) Finish(t *testing.T, store idem.Store) {
	t.Helper()
	for _, r := range s.records {
		if !r.late {
			continue
		}
		rec := s.encode(t, store, &r)
		if !r.rewritten {
			_, err := store.Create(t.Context(), rec)
			require.NoError(t, err)
			continue
		}
		old, err := store.Get(t.Context(), rec.Key)
		require.NoError(t, err)
		_, err = store.Swap(t.Context(), old.Version, rec)
		require.NoError(t, err)
	}
}

// DropExpired removes the expired records from the model, for a store that never keeps them.
func (s *Store) DropExpired() {
	s.records = slices.DeleteFunc(s.records, func(r record) bool { return r.state == "expired" })
}

func (s *Store) at(hours int) time.Time { return s.start.Add(time.Duration(hours) * time.Hour) }

func (s *Store) encode(t *testing.T, store idem.Store, r *record) idem.Record {
	t.Helper()
	const half = 30 * time.Minute
	input, err := idem.NewFingerprint(make([]byte, 32), idem.Parts{{Name: "argv"}, {Name: "method"}, {Name: "path"}, {Name: "query"}})
	require.NoError(t, err)
	rec := idem.Record{
		Key: idem.Key{Scope: r.scope, ID: r.id}, Kind: r.kind, Fingerprint: input, Attempt: 1, State: idem.Completed, Error: r.failure,
		CreatedAt: s.at(-r.created).Add(-half), StartedAt: s.at(-r.created).Add(-half), UpdatedAt: s.at(-r.active).Add(-half), ExpiresAt: s.at(r.expires).Add(half),
	}
	switch r.state {
	case "failed":
		rec.State = idem.Failed
	case "interrupted", "retryable":
		rec.State, rec.Resume = idem.Interrupted, r.state == "retryable"
	case "processing":
		rec.State, rec.Owner, rec.LeaseUntil = idem.Processing, "worker", s.at(1)
	}
	if r.history {
		rec.Failures = &idem.FailureHistory{Count: 1, Since: rec.CreatedAt, LastAt: rec.UpdatedAt, LastError: cmp.Or(r.failure, earlierError)}
	}
	if r.result != "" {
		rec.Value = r.value(t, store, rec.Key)
	}
	return rec
}

func (r *record) value(t *testing.T, store idem.Store, key idem.Key) []byte {
	t.Helper()
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(r.encoding == goJSON)
	require.NoError(t, encoder.Encode([]string{r.result}))
	response, res := idemhttp.Response{Status: 200, Body: body.Bytes()}, result.Command{}
	if r.encoding == slashJSON {
		response.Body = bytes.ReplaceAll(response.Body, []byte("/"), []byte(`\/`))
	}
	if r.encoding == asciiJSON || r.encoding == slashJSON {
		response.Body = bytes.ReplaceAll(response.Body, []byte("ü"), []byte(`\u00fc`))
	}
	if r.encoding == acrossEdge {
		const header = 3 // of a frame of this size
		var data []byte
		if r.kind == "run" {
			data = binary.AppendUvarint(nil, uint64(result.ChunkSize-header-2+len(r.result))<<1) //nolint:gosec // positive
		}
		data = append(data, strings.Repeat(".", result.ChunkSize-len(data)-2)+r.result...)
		w := result.NewChunkWriter(store, result.Chunks{Kind: r.kind + ".chunk", Key: key, Version: 1}, 1<<20, 99*time.Hour)
		w.Add(data)
		n, _ := w.Finish()
		require.Equal(t, 2, n)
		response = idemhttp.Response{Status: 200, Omitted: idemhttp.InChunks, Length: int64(len(data)), Chunks: n, ChunkSet: 1}
		res.Stored = &result.StoredOutput{Version: 1, Records: n, Bytes: int64(len(data) - header)}
	} else {
		res.Chunks = []result.Piece{{Stream: result.Stdout, Data: []byte(r.result[:2])}, {Stream: result.Stdout, Data: []byte(r.result[2:])}}
	}
	value, err := response.Body, error(nil)
	switch r.kind {
	case "http":
		value, err = response.MarshalBinary()
	case "run":
		value, err = json.Marshal(res)
	}
	require.NoError(t, err)
	return value
}
