package ui

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/result"
)

// outputTime is how long a page reads a large output to reach its end.
const outputTime = 10 * time.Second

// output is what a command printed: all of it, or its beginning and its end.
type output struct {
	Head, Tail []passage
	Omitted    int64  // bytes between them
	Problem    string // why Tail is not the real end
}

// passage is consecutive text of one stream.
type passage struct {
	Stderr bool
	Text   string
}

// HasStderr reports whether any text is from standard error.
func (o *output) HasStderr() bool {
	return slices.ContainsFunc(slices.Concat(o.Head, o.Tail), func(p passage) bool { return p.Stderr })
}

func (h *Handler) readOutput(ctx context.Context, key idem.Key, res *result.Command) (*output, error) {
	reading, cancel := context.WithTimeout(ctx, outputTime)
	defer cancel()
	var e excerpt
	err := res.ReadOutput(reading, h.guard.Store(), key, e.add)
	o := e.output()
	switch {
	case errors.Is(err, result.ErrOutputIncomplete):
		o.Problem = "The rest of the output is missing from the store."
	case err != nil && reading.Err() != nil:
		o.Problem = "The rest of the output took too long to read."
	case err != nil:
		return nil, err
	}
	return o, nil
}

// excerpt keeps the first and the last bytes of an output, shownBytes in all.
type excerpt struct {
	data    []byte
	stderr  []bool // for each byte
	omitted int64  // after the first half
}

func (e *excerpt) add(c result.Piece) {
	e.data = append(e.data, c.Data...)
	for range c.Data {
		e.stderr = append(e.stderr, c.Stream == result.Stderr)
	}
	if len(e.data) > 4*shownBytes {
		e.trim()
	}
}

func (e *excerpt) trim() {
	from, to := shownBytes/2, len(e.data)-shownBytes/2
	if from < to {
		e.data, e.stderr = slices.Delete(e.data, from, to), slices.Delete(e.stderr, from, to)
		e.omitted += int64(to - from)
	}
}

func (e *excerpt) output() *output {
	if e.trim(); e.omitted == 0 {
		return &output{Head: e.passages(0, len(e.data))}
	}
	// The cut may be inside a character on both sides.
	end, start := shownBytes/2, shownBytes/2
	for range utf8.UTFMax - 1 {
		if r, size := utf8.DecodeLastRune(e.data[:end]); r == utf8.RuneError && size == 1 {
			end--
		}
		if !utf8.RuneStart(e.data[start]) {
			start++
		}
	}
	return &output{Head: e.passages(0, end), Tail: e.passages(start, len(e.data)), Omitted: e.omitted + int64(start-end)}
}

func (e *excerpt) passages(from, to int) (all []passage) {
	for from < to {
		n := slices.Index(e.stderr[from:to], !e.stderr[from])
		if n < 0 {
			n = to - from
		}
		all = append(all, passage{e.stderr[from], plainText(string(e.data[from : from+n]))})
		from += n
	}
	return all
}

// terminalCodes matches the escape sequences for colours and the cursor (CSI), for titles and links (OSC), and for character sets.
var terminalCodes = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\x1b(\[[0-?]*[ -/]*[@-~]|\][^\a\x1b\n]*(\a|\x1b\\)|\([0B])`)
})

// plainText removes terminal codes and ends a line at a carriage return, so that no text hides other text. Other control
// characters and invalid UTF-8 become visible.
func plainText(s string) string {
	s = strings.ReplaceAll(terminalCodes().ReplaceAllString(s, ""), "\r\n", "\n")
	return visible(strings.ReplaceAll(s, "\r", "\n"))
}
