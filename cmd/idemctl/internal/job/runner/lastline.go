package runner

import (
	"bytes"
	"strings"
)

const (
	lastLineBytes = 200
	lineEnds      = "\r\n" // a progress bar ends its lines with \r
	blanks        = " \t" + lineEnds
)

// lastLine keeps the beginning of the last line of a stream that is not blank.
type lastLine struct {
	ended, open []byte
	endedCut    bool
	openCut     bool
}

func (l *lastLine) add(data []byte) {
	end := bytes.LastIndexAny(data, lineEnds)
	if end >= 0 {
		lines := bytes.TrimRight(data[:end], blanks)
		start := bytes.LastIndexAny(lines, lineEnds) + 1
		if start > 0 {
			l.open, l.openCut = l.open[:0], false
		}
		if l.extend(lines[start:]); len(l.open) > 0 {
			*l = lastLine{ended: l.open, endedCut: l.openCut, open: l.ended[:0]}
		}
	}
	l.extend(data[end+1:])
}

func (l *lastLine) extend(text []byte) {
	if len(l.open) == 0 {
		text = bytes.TrimLeft(text, blanks)
	}
	n := min(len(text), lastLineBytes-len(l.open))
	l.open, l.openCut = append(l.open, text[:n]...), l.openCut || len(bytes.TrimLeft(text[n:], blanks)) > 0
}

// String returns the line as valid UTF-8.
func (l *lastLine) String() string {
	line, cut := l.ended, l.endedCut
	if len(l.open) > 0 {
		line, cut = l.open, l.openCut
	}
	text := strings.ToValidUTF8(strings.TrimRight(string(line), blanks), "\uFFFD")
	if cut {
		return strings.TrimSuffix(text, "\uFFFD") + "…"
	}
	return text
}
