package report

import (
	"fmt"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/outbox"
)

// longLag is how long an event may wait before that is worth a warning.
const longLag = 10 * time.Minute

// diagnoseOutboxes looks at events that nobody is told of.
func diagnoseOutboxes(a *app.App, f *findings, s *statistics) {
	for _, o := range s.outboxes {
		where, flag := outboxPlace(o.Bucket)
		if o.Parked > 0 {
			f.add(severityProblem, "parked-events", app.IsAre(int64(o.Parked), "event")+" parked"+where+": publishing failed", advice{
				why:      "The relay does not retry an event that was rejected, failed too often or is corrupt.",
				fix:      "Fix the cause, then retry them all. They return in order, behind any newer events. A corrupt one cannot be retried, and must be dropped.",
				commands: []string{a.Hint("outbox ls --parked" + flag), a.Hint("outbox retry --all" + flag)},
			})
		}
		if o.LagMS != nil && time.Duration(*o.LagMS)*time.Millisecond > longLag {
			seen := fmt.Sprintf("%s not published%s; the oldest was created %s", app.IsAre(int64(o.Waiting), "event"), where, human.Relative(*o.OldestCreatedAt, s.now()))
			fix := "Check that the relay is running, and that its publishes return."
			if o.Error != nil {
				seen += "; publishing fails"
				if o.FailingSince != nil {
					seen += ", which began " + human.Relative(*o.FailingSince, s.now())
				}
				seen += ": " + render.Escape(*o.Error)
				fix = "Fix that cause. A running relay then publishes the events."
			}
			f.add(severityWarning, "outbox-lag", seen, advice{
				why:      "Consumers have not received these events. One that keeps failing holds back the later events of its aggregate.",
				fix:      fix + " The list names the oldest event, and how to drop it if it can never be published.",
				commands: []string{a.Hint("outbox ls" + flag)},
			})
		}
	}
}

// outboxPlace names an outbox in a sentence and in a command, unless it is the default one.
func outboxPlace(bucket string) (where, flag string) {
	if bucket == outbox.DefaultBucket {
		return "", ""
	}
	return " in " + render.ShellQuote(bucket), " " + app.FlagHint("--bucket", bucket)
}
