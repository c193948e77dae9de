package admin

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// packedPage is a page for a Client, which asks for it by the parameter packed: with all of each record in its stored form, and not in
// JSON. What reading a million records takes is mostly how they are written down.
//
// It is a packedHead in JSON, and for each record its key, its stored form, a packedRest in JSON, and its Size. Texts come after their
// length; that and Size are uvarints of encoding/binary.
type packedPage []byte

type packedHead struct {
	Records int            `json:"records"`
	Next    string         `json:"next"` // as Query.After
	Seen    map[string]int `json:"seen"`
	Kinds   map[string]int `json:"kinds"`
}

// packedRest is what is not in the stored form of a record. That of most records is empty.
type packedRest struct {
	State              string    `json:"state,omitempty"` // unless it is the one that is stored
	OwnerAlive         *bool     `json:"owner_alive,omitempty"`
	Problem            *Error    `json:"problem,omitempty"`
	GraceUntil         time.Time `json:"grace_until,omitzero"`
	Replays            uint64    `json:"replays,omitempty"`
	LastReplayAt       time.Time `json:"last_replay_at,omitzero"`
	Mismatches         uint64    `json:"mismatches,omitempty"`
	DistinctMismatches int       `json:"distinct_mismatches,omitempty"`
}

// packedBytes is about what a record takes in a packedPage, without its results.
const packedBytes = 256

func newPackedPage(part selector.Part) (p packedPage, err error) {
	size := 0
	for i := range part.Found {
		size += packedBytes + selector.ResultBytes(&part.Found[i].Record)
	}
	p = make(packedPage, 0, size)
	if err := p.addJSON(packedHead{len(part.Found), part.Next, part.Seen, part.Kinds}); err != nil {
		return nil, err
	}
	for i := range part.Found {
		if i%32 == 31 {
			runtime.Gosched() // the service's own callers come first
		}
		if err := p.addFound(&part.Found[i]); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p *packedPage) addFound(f *shown.Found) (err error) {
	var stored []byte
	rest := packedRest{
		OwnerAlive: f.OwnerAlive, GraceUntil: f.GraceUntil,
		Replays: f.Replays, LastReplayAt: f.LastReplayAt, Mismatches: f.Mismatches, DistinctMismatches: f.DistinctMismatches,
	}
	if f.Damage != nil {
		problem, _ := problemOf(f.Damage)
		rest.Problem = &problem
	} else if stored, err = idem.MarshalRecord(f.Record); err != nil {
		return err
	}
	if f.State != f.Record.State.String() {
		rest.State = f.State
	}
	p.add([]byte(f.Key.String()))
	p.add(stored)
	if rest == (packedRest{}) {
		p.add(nil)
	} else if err := p.addJSON(rest); err != nil {
		return err
	}
	*p = binary.AppendUvarint(*p, uint64(f.Size))
	return nil
}

func (p *packedPage) add(b []byte) { *p = append(binary.AppendUvarint(*p, uint64(len(b))), b...) }

func (p *packedPage) addJSON(v any) error {
	text, err := json.Marshal(v)
	p.add(text)
	return err
}

// packedReader reads a packedPage.
type packedReader struct {
	*bufio.Reader
	err  error      // the first one: what is read after it is empty
	rest packedRest // reused, because decoding moves it to the heap
}

func (r *packedReader) number() uint64 {
	n, err := binary.ReadUvarint(r)
	r.err = cmp.Or(r.err, err)
	return n
}

func (r *packedReader) text() []byte {
	n := r.number()
	if n > maxBody {
		r.err = cmp.Or(r.err, errors.New("a part of it is larger than any record"))
	}
	if n == 0 || r.err != nil {
		return nil
	}
	b := make([]byte, n)
	_, r.err = io.ReadFull(r, b)
	return b
}

func (r *packedReader) json(v any) {
	if text := r.text(); len(text) > 0 {
		r.err = json.Unmarshal(text, v)
	}
}

func (r *packedReader) page() (selector.Part, error) {
	var head packedHead
	r.json(&head)
	part := selector.Part{Seen: head.Seen, Kinds: head.Kinds, Next: head.Next}
	part.Found = slices.Grow(part.Found, max(0, min(head.Records, pageRecords)))
	for range head.Records {
		f, err := r.found()
		if err != nil {
			return selector.Part{}, err
		}
		part.Found = append(part.Found, f)
	}
	return part, r.err
}

func (r *packedReader) found() (f shown.Found, err error) {
	key, stored, rest := r.text(), r.text(), &r.rest
	*rest = packedRest{}
	r.json(rest)
	size := r.number()
	if r.err != nil {
		return f, r.err
	}
	f.Key.Scope, f.Key.ID, _ = strings.Cut(string(key), "/") // that of a damaged record may be no valid one
	if rest.Problem != nil {
		f.State, f.Damage = rest.State, rest.Problem
		return f, nil
	}
	rec, err := idem.UnmarshalRecord(f.Key, stored)
	if err != nil {
		f.State, f.Damage = StateDamaged, err // for this build: that of the service may be a later one
		return f, nil
	}
	f.Record = rec
	f.GraceUntil = rest.GraceUntil
	f.State, f.OwnerAlive, f.Size = cmp.Or(rest.State, f.Record.State.String()), rest.OwnerAlive, int(size)
	f.Replays, f.LastReplayAt, f.Mismatches, f.DistinctMismatches = rest.Replays, rest.LastReplayAt, rest.Mismatches, rest.DistinctMismatches
	return f, nil
}

func (p packedPage) write(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = w.Write(p) // there is nobody to tell
}

// page asks for a part of a list. conditions may be nil.
func (c *Client) page(ctx context.Context, q idem.Query, conditions url.Values, limit int) (selector.Part, error) {
	query := url.Values{}
	maps.Copy(query, conditions)
	maps.Copy(query, url.Values{
		"packed": {"true"}, "prefix": {q.Prefix}, "after": {q.After}, "limit": {strconv.Itoa(limit)},
		"expired": {strconv.FormatBool(q.Expired)}, "values": {strconv.FormatBool(!q.OmitValues)},
	})
	resp, err := c.send(ctx, http.MethodGet, "v1/records", query, nil)
	if err != nil {
		return selector.Part{}, err
	}
	defer resp.Body.Close()
	part, err := (&packedReader{Reader: bufio.NewReader(resp.Body)}).page()
	if err != nil {
		return selector.Part{}, unreachable(ctx, err)
	}
	for i := range part.Found {
		c.noteEnded(&part.Found[i].Record, part.Found[i].State)
	}
	return part, nil
}
