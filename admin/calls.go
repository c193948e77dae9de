package admin

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// POST /v1/calls makes many calls of /v1/record, which a Client would otherwise send concurrently.
// They are independent, and only share a request and the store's syncs.
//
// Numbers and texts are those of a packedPage. The request has the number of calls, and for each
// its operation, key, version and stored form. The response has an answer for each call, in any
// order: its index, an Error in JSON or an empty text, the version and size of a written record,
// and 1 followed by a record as in a packedPage, or 0.
const (
	// maxCalls bounds the calls of one request.
	maxCalls = 512
	// readsAtOnce bounds the reads of one request that hold a record in memory.
	readsAtOnce = clientConnections
)

// recordOp is a method of idem.Store for one key. Its values are part of the protocol.
type recordOp uint64

const (
	opGet recordOp = iota
	opCreate
	opSwap
	opDelete
)

// The routes of the operations that write. The log names them, however a call has arrived.
const (
	putRoute    = "PUT /v1/record"
	deleteRoute = "DELETE /v1/record"
)

// recordCall is one call of /v1/record.
type recordCall struct {
	op      recordOp
	key     idem.Key
	version uint64 // that opSwap and opDelete replace
	stored  []byte // the record of opCreate and opSwap, as idem.MarshalRecord writes it
}

// recordAnswer is the outcome of a recordCall.
type recordAnswer struct {
	written written
	found   *shown.Found // what opGet has read, or the record beside a conflict
	err     error
}

func (p *packedPage) addCall(c *recordCall) {
	*p = binary.AppendUvarint(*p, uint64(c.op))
	p.add([]byte(c.key.String()))
	*p = binary.AppendUvarint(*p, c.version)
	p.add(c.stored)
}

// calls reads a whole request, so that a malformed one changes nothing.
func (r *packedReader) calls() ([]recordCall, error) {
	n := r.number()
	if n > maxCalls {
		return nil, errors.New("there are too many")
	}
	calls := make([]recordCall, n)
	for i := range calls {
		op, text, version, stored := recordOp(r.number()), r.text(), r.number(), r.text()
		if r.err != nil {
			break
		}
		key, err := idem.ParseKey(string(text))
		if err != nil {
			return nil, err
		}
		if op > opDelete {
			return nil, errors.New("an operation is unknown")
		}
		calls[i] = recordCall{op, key, version, stored}
	}
	if _, more := r.ReadByte(); r.err == nil && !errors.Is(more, io.EOF) {
		return nil, errors.New("unexpected trailing data")
	}
	return calls, r.err
}

func (p *packedPage) addAnswer(index int, a *recordAnswer) error {
	*p = binary.AppendUvarint(*p, uint64(index))
	if a.err == nil {
		p.add(nil)
	} else {
		problem, _ := problemOf(a.err)
		if err := p.addJSON(problem); err != nil {
			return err
		}
	}
	*p = binary.AppendUvarint(binary.AppendUvarint(*p, a.written.Version), uint64(a.written.SizeBytes))
	if a.found == nil {
		*p = append(*p, 0)
		return nil
	}
	*p = append(*p, 1)
	return p.addFound(a.found)
}

func (r *packedReader) answer() (index uint64, a recordAnswer, err error) {
	index = r.number()
	var problem *Error
	if r.json(&problem); problem != nil {
		a.err = problem
	}
	a.written = written{r.number(), int(r.number())}
	if r.number() == 0 {
		return index, a, r.err
	}
	found, err := r.found()
	a.found = &found
	return index, a, err
}

// acceptedCalls is the answer to a valid request. Writing it makes the calls.
type acceptedCalls struct {
	handler *Handler
	request *http.Request
	calls   []recordCall
}

func (h *Handler) calls(r *http.Request) (any, error) {
	calls, err := (&packedReader{Reader: bufio.NewReader(r.Body)}).calls()
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "invalid_input", "invalid calls: "+err.Error())
	}
	return acceptedCalls{h, r, calls}, nil
}

// write makes all changes at the same time, so that they share a sync, and a few reads at a time.
func (c acceptedCalls) write(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/octet-stream")
	var mu sync.Mutex
	var packed packedPage
	out := bufio.NewWriterSize(w, 64<<10)
	panics := make(chan any, len(c.calls))
	makeCall := func(i int) {
		defer func() {
			if p := recover(); p != nil {
				panics <- p
			}
		}()
		a := c.handler.makeLogged(c.request, &c.calls[i])
		mu.Lock()
		defer mu.Unlock()
		if packed = packed[:0]; packed.addAnswer(i, &a) == nil { // else the client misses the answer
			_, _ = out.Write(packed) // there is nobody to tell
		}
	}
	var all sync.WaitGroup
	reads := make(chan int, len(c.calls))
	for i := range c.calls {
		if c.calls[i].op == opGet {
			reads <- i
		} else {
			all.Go(func() { makeCall(i) })
		}
	}
	close(reads)
	for range min(len(reads), readsAtOnce) {
		all.Go(func() {
			for i := range reads {
				makeCall(i)
			}
		})
	}
	all.Wait()
	if len(panics) > 0 {
		panic(<-panics) // here, the server recovers from it
	}
	_ = out.Flush()
}

// makeLogged is makeCall with the rules of Handler.change.
func (h *Handler) makeLogged(r *http.Request, c *recordCall) (a recordAnswer) {
	if c.op == opGet {
		return h.makeCall(r, c)
	}
	route := putRoute
	if c.op == opDelete {
		route = deleteRoute
	}
	a.err = h.logChange(r.Context(), route, c.key, func() error { a = h.makeCall(r, c); return a.err })
	return a
}

// makeCall makes a call on the store.
func (h *Handler) makeCall(r *http.Request, c *recordCall) recordAnswer {
	switch c.op {
	case opGet:
		return h.getRecord(r, c.key)
	case opDelete:
		err := h.guard.Store().Delete(r.Context(), c.key, c.version)
		if err == nil {
			h.claims.drop(c.key)
		}
		return recordAnswer{err: err}
	default:
		return h.putRecord(r, c)
	}
}

func (h *Handler) getRecord(r *http.Request, key idem.Key) recordAnswer {
	rec, err := h.guard.Store().Get(r.Context(), key)
	if err == nil {
		err = h.checkSecret(r, rec.Fingerprint)
	}
	if err != nil {
		return recordAnswer{err: err}
	}
	return recordAnswer{found: new(h.judge().Look(r.Context(), rec, nil))}
}

func (h *Handler) putRecord(r *http.Request, c *recordCall) recordAnswer {
	rec, err := idem.UnmarshalRecord(c.key, c.stored)
	if err != nil {
		return recordAnswer{err: refuse(http.StatusBadRequest, "invalid_record", err.Error())}
	}
	if err := h.checkSecret(r, rec.Fingerprint); err != nil {
		return recordAnswer{err: err}
	}
	if c.op == opCreate {
		rec, err = h.guard.Store().Create(r.Context(), rec)
	} else {
		rec, err = h.guard.Store().Swap(r.Context(), c.version, rec)
	}
	switch {
	case err == nil:
		h.claims.note(c.key, &rec)
		return recordAnswer{written: written{rec.Version, rec.Size}}
	case rec.Version != 0:
		return recordAnswer{found: new(h.judge().Look(r.Context(), rec, nil)), err: err}
	}
	return recordAnswer{err: err}
}
