package idem

import (
	"errors"
	"strings"

	"github.com/idembolt/idem/internal/human"
)

// MaxLabelBytes is the greatest length of Record.Label.
const MaxLabelBytes = 256

// WithLabel stores a description of the work with the claim, such as a file's name for a key that
// is its hash. idemctl, the web UI and an *InterruptedError show it with the key, and a
// ReconcileFunc finds it in Record.Label. It is cut to MaxLabelBytes.
//
// The label is not compared, and a replay does not change it. An attempt without a label keeps that
// of the interrupted attempt which it follows. The label is stored as plain text, so it must hold
// no secret. A guard rejects this option as a default.
func WithLabel(label string) CallOption {
	return callOption(func(c *callSettings) { c.label = cutText(label, MaxLabelBytes) })
}

// WithoutLabel returns the text of err without the label that an *InterruptedError quotes. It is
// for copies of the text that erasing or hiding the labelled record would not reach.
func (door) WithoutLabel(err error) string {
	if e, ok := errors.AsType[*InterruptedError](err); ok && e.Record.Label != "" {
		return strings.ReplaceAll(err.Error(), human.Label(e.Record.Label), "")
	}
	return err.Error()
}
