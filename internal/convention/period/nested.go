package period

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/platform/proc"
)

// This file lets a call find the jobs that enclose it: in its context, and in its environment.

// Variable lists the periodic jobs that enclose a process, the outermost first.
const Variable = "IDEM_PERIODS"

// entryFormat is that of a job in Variable: its process, when it began, and its period.
const entryFormat = "%s %d %s"

// Env returns the variables for a command of the call.
func (c *Current) Env() []string {
	if !c.Calendar() {
		return nil
	}
	entry := fmt.Sprintf(entryFormat, proc.Self(), c.began.Unix(), c.Name)
	return []string{Variable + "=" + strings.TrimPrefix(c.inherited+","+entry, ",")}
}

type job struct {
	name  string
	began time.Time
	outer *job
	ended atomic.Bool
}

type jobKey struct{}

// Enter returns the context for the call's work. Calls with it take the call's period until leave.
func (c *Current) Enter(ctx context.Context) (_ context.Context, leave func()) {
	j := &job{name: c.Name, began: c.began}
	j.outer, _ = ctx.Value(jobKey{}).(*job)
	return context.WithValue(ctx, jobKey{}, j), func() { j.ended.Store(true) }
}

// enclosing returns when the innermost running job with the schedule's unit and zone began, or now.
func (s Schedule) enclosing(ctx context.Context, now time.Time) (began time.Time, found bool) {
	for j, _ := ctx.Value(jobKey{}).(*job); j != nil; j = j.outer {
		if !j.ended.Load() && s.Unit.Name(j.began, s.Zone) == j.name {
			return j.began, true
		}
	}
	for _, entry := range slices.Backward(strings.Split(s.Inherited, ",")) {
		var process, name string
		var seconds int64
		if _, err := fmt.Sscanf(entry, entryFormat, &process, &seconds, &name); err != nil {
			continue
		}
		began = time.Unix(seconds, 0)
		if s.Unit.Name(began, s.Zone) == name && running(process, now.Sub(s.Unit.End(began, s.Zone))) {
			return began, true
		}
	}
	return now, false
}

// running reports whether the process of a job is alive. Another process may have taken a bare pid,
// so that counts only while the job is not long overdue.
func running(process string, overdue time.Duration) bool {
	id, _ := proc.ParseID(process) // the zero ID names no process
	return id.Liveness() == proc.Alive || overdue < afterPeriod && id.BarePIDInUse()
}
