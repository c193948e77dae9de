package selector

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/result"
)

// search is a text in the forms in which a result can hold it, the longest last: as it is, and as common JSON encoders escape it.
type search [][]byte

func newSearch(text string) search {
	plain := escapeJSON(text, false) // JavaScript
	ascii := escapeNonASCII(plain)   // Python
	s := search{[]byte(text)}
	for _, form := range [][]byte{plain, ascii, escapeJSON(text, true) /* Go */, bytes.ReplaceAll(ascii, []byte("/"), []byte(`\/`)) /* PHP */} {
		if !s.in(form) {
			s = append(s, form)
		}
	}
	slices.SortFunc(s, func(a, b []byte) int { return len(a) - len(b) })
	return s
}

// escapeJSON returns a JSON string without its quotes.
func escapeJSON(text string, html bool) []byte {
	var quoted bytes.Buffer
	e := json.NewEncoder(&quoted)
	if e.SetEscapeHTML(html); e.Encode(text) != nil {
		return []byte(text)
	}
	return quoted.Bytes()[len(`"`) : quoted.Len()-len("\"\n")]
}

func escapeNonASCII(text []byte) (ascii []byte) {
	for _, unit := range utf16.Encode(bytes.Runes(text)) {
		if unit < utf8.RuneSelf {
			ascii = append(ascii, byte(unit))
		} else {
			ascii = fmt.Appendf(ascii, `\u%04x`, unit)
		}
	}
	return ascii
}

func (s search) in(data []byte) bool {
	return slices.ContainsFunc(s, func(form []byte) bool { return bytes.Contains(data, form) })
}

// inSteps searches the names and the results of finished steps.
func (s search) inSteps(steps []idem.StepResult) bool {
	return slices.ContainsFunc(steps, func(step idem.StepResult) bool {
		return s.in([]byte(step.Name)) || s.in(step.Value)
	})
}

// reasonOf returns the reason that an operator has given, or "". It omits the signature, whose uid
// and time a search for a number would match in every resolved record.
func reasonOf(rec *idem.Record) string {
	if rec.Kind == kind.Released {
		return note.Unsigned(rec.Note)
	}
	reason, _ := note.Reason(note.UnmarkRespelled(rec.Note))
	return note.Unsigned(reason)
}

// inResult searches what a replay would return: a value, a response or a command's output. A missing chunk ends the search.
func (s search) inResult(ctx context.Context, store idem.Store, rec *idem.Record) (bool, error) {
	switch rec.BuiltinKind() {
	case kind.Run:
		return s.inOutput(ctx, store, rec)
	case kind.HTTP:
		if s.in(rec.Value) {
			return true, nil
		}
		return s.inLargeBody(ctx, store, rec)
	}
	return s.in(rec.Value), nil
}

func (s search) inOutput(ctx context.Context, store idem.Store, rec *idem.Record) (bool, error) {
	if output, short := result.ShortOutput(rec.Value); short {
		return s.in(output), nil
	}
	res, ok := result.OfCommand(rec)
	if !ok {
		return false, nil
	}
	stdout, stderr := stream{search: s}, stream{search: s}
	add := func(c result.Piece) {
		if c.Stream == result.Stderr {
			stderr.add(c.Data)
		} else {
			stdout.add(c.Data)
		}
	}
	err := res.ReadStart(ctx, store, rec.Key, add)
	if res.End != nil && !stdout.found && !stderr.found {
		stdout, stderr = stream{search: s}, stream{search: s} // no match spans the gap
		for _, c := range res.End.Chunks {
			add(c)
		}
	}
	if errors.Is(err, result.ErrOutputIncomplete) {
		err = nil
	}
	return stdout.found || stderr.found, err
}

func (s search) inLargeBody(ctx context.Context, store idem.Store, rec *idem.Record) (bool, error) {
	var response idemhttp.Response
	if isLarge := response.UnmarshalBinary(rec.Value) == nil && response.Omitted == idemhttp.InChunks; !isLarge {
		return false, nil
	}
	body := stream{search: s}
	for part, err := range (result.Chunks{Kind: kind.HTTPChunk, Key: rec.Key, Version: response.ChunkSet}).Read(ctx, store) {
		if errors.Is(err, result.ErrChunkMissing) || errors.Is(err, idem.ErrCorrupt) {
			break
		}
		if body.add(part); body.found || err != nil {
			return body.found, err
		}
	}
	return false, nil
}

// stream searches data that arrives in pieces.
type stream struct {
	search search
	tail   []byte // enough of the end to find a text that spans two pieces
	found  bool
}

func (s *stream) add(piece []byte) {
	if s.found {
		return
	}
	data := append(s.tail, piece...) //nolint:gocritic // the tail is replaced below
	longest := len(s.search[len(s.search)-1])
	s.found, s.tail = s.search.in(data), data[max(0, len(data)-longest):]
}
