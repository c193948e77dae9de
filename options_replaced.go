package idem

import (
	"log/slog"
	"sync/atomic"
	"time"
)

// policyChanges is what the last WithRetention and WithRecovery in one list of options asked for. A zero field means
// that the list has no such option.
type policyChanges struct {
	retention time.Duration
	recovery  RecoveryKind
}

// replacedWarnings remembers which options were reported as replaced, so that a frequent call does not flood the log.
type replacedWarnings struct{ retention, recovery atomic.Bool }

// log warns, once for each option, if a later WithPolicy has undone it. The scope is empty for the options of a guard.
func (w *replacedWarnings) log(l *slog.Logger, c *callSettings, scope string) {
	if l == nil {
		return
	}
	warn := func(option, ignored, used string) {
		attrs := []any{"ignored", ignored, "used", used}
		if scope != "" {
			attrs = append(attrs, "scope", scope)
		}
		l.Warn("idem: "+option+" has no effect, because a later WithPolicy replaces it: pass WithPolicy first", attrs...)
	}
	if asked, used := c.asked.retention, c.policy.Retention; asked != 0 && asked != used && !w.retention.Swap(true) {
		warn("WithRetention", asked.String(), used.String())
	}
	if asked, used := c.asked.recovery, c.policy.OnInterrupted.Kind(); asked != 0 && asked != used && !w.recovery.Swap(true) {
		warn("WithRecovery", asked.String(), used.String())
	}
}
