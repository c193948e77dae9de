package idem

import (
	"slices"
	"strconv"
	"strings"

	"github.com/idembolt/idem/internal/engine/clock"
)

// A FailureHistory is stored as further error names, because earlier releases reject a new flag
// but ignore a name that they do not know. See docs/format.md.
const (
	failuresHead  = "idem.failures "
	failuresBase  = 36   // so that the head fits into one name
	failuresAgain = " =" // ends the head if the last error is the record's own
	failuresText  = "|"  // begins each part of the last error, so that none equals a real name
)

// storedNames returns the record's error names, followed by as much of its history as fits.
func storedNames(r *Record) []string {
	h := r.Failures
	if h == nil || len(r.ErrorNames) >= maxErrorNames {
		return r.ErrorNames
	}
	head := failuresHead + strconv.FormatInt(int64(h.Count), failuresBase)
	for _, t := range h.times() {
		head += " " + strconv.FormatInt(clock.Micros(*t), failuresBase)
	}
	if h.LastError == cutText(r.Error, maxLastErrorBytes) {
		return append(slices.Clip(r.ErrorNames), head+failuresAgain)
	}
	const partBytes = maxErrorNameBytes - len(failuresText)
	names := append(slices.Clip(r.ErrorNames), head)
	text := cutText(h.LastError, (maxErrorNames-len(names))*partBytes)
	for part := range slices.Chunk([]byte(text), partBytes) {
		names = append(names, failuresText+string(part))
	}
	return names
}

// setStoredNames is the inverse of storedNames. The record's Error must be set.
func (r *Record) setStoredNames(names []string) {
	r.ErrorNames = names
	at := len(names) - 1
	for at >= 0 && strings.HasPrefix(names[at], failuresText) {
		at--
	}
	if at < 0 {
		return
	}
	head, again := strings.CutSuffix(names[at], failuresAgain)
	if r.Failures = parseFailures(head); r.Failures == nil {
		return
	}
	var text strings.Builder
	for _, part := range names[at+1:] {
		text.WriteString(part[len(failuresText):])
	}
	if r.Failures.LastError = text.String(); again {
		r.Failures.LastError = cutText(r.Error, maxLastErrorBytes)
	}
	if r.ErrorNames = slices.Clip(names[:at]); at == 0 {
		r.ErrorNames = nil
	}
}

// parseFailures returns a history without its last error, or nil for an ordinary name.
func parseFailures(head string) *FailureHistory {
	head, found := strings.CutPrefix(head, failuresHead)
	if !found {
		return nil
	}
	h := new(FailureHistory)
	numbers, times := strings.Fields(head), h.times()
	if len(numbers) != 1+len(times) {
		return nil
	}
	count, err := strconv.ParseInt(numbers[0], failuresBase, 32)
	if err != nil {
		return nil
	}
	h.Count = int(count)
	for i, t := range times {
		micros, err := strconv.ParseInt(numbers[1+i], failuresBase, 64)
		if err != nil {
			return nil
		}
		*t = clock.FromMicros(micros)
	}
	return h
}
