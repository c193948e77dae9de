package ui

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

// invoker is the store of idemctl ui.
type invoker interface {
	// Invocation returns the program and the flags that reach the store from any directory.
	Invocation() string
	// Restart returns the arguments that start the same web UI with writes allowed.
	Restart() string
	// Unwritable reports whether a service holds the file, and no socket leads to it.
	Unwritable(ctx context.Context) bool
}

// lacksSocket reports whether this process keeps the guard's file locked, and serves no socket for it.
func (h *Handler) lacksSocket(info *idem.BoltInfo) bool {
	_, held := h.guard.Store().(*idem.BoltStore)
	_, err := os.Lstat(info.Path + admin.SocketSuffix)
	return held && errors.Is(err, fs.ErrNotExist)
}

// invocationOf returns the beginning of a command for a store's file, or "" if it has none.
func invocationOf(info *idem.BoltInfo) string {
	path, err := filepath.Abs(info.Path)
	if info.ID == "" || err != nil {
		return ""
	}
	return "idemctl " + human.ShellFlag("--db", path)
}

// Command returns a whole call of idemctl, or "" if no call is known to reach the store.
func (f frame) Command(args string) string {
	if f.invocation == "" {
		return ""
	}
	return f.invocation + " " + args
}

// Message makes the commands that a message of the library suggests go to the store.
func (f frame) Message(text string) string {
	return visible(human.CompleteCommands(text, func(command string) string {
		return cmp.Or(f.Command(command), "idemctl "+command)
	}))
}

// offer is a command that does what a button of a page does if writes are allowed.
type offer struct{ Says, Args string }

// offers returns the commands that resolve and remove the record.
func (d detail) offers() (all []offer) {
	key := d.Key.String()
	if d.Damage != nil {
		return []offer{{"To remove the record, so that its work can run again:", human.ShellArgs("purge", key, "--damaged")}}
	}
	if d.CanSettle {
		ended, resumed := "", "The next call "+nextCall(d.Found, "does the work")+"."
		if steps := progress(d.Found); steps != nil {
			ended, resumed = steps.IfEnded(), steps.IfResumed()
		} else if !d.IsCommand() && !resolve.HasResult(&d.Record) {
			ended = "This stores no result."
		}
		command := func(outcome, reason string) string {
			return human.ShellArgs("resolve", key, outcome+" "+human.ShellFlag("--reason", reason))
		}
		all = []offer{
			{
				"Check the external system first, and give your evidence as the reason. If the work was done, use this command. " + ended,
				command("--completed", "checked: the work was done"),
			},
			{
				"If it failed permanently, use this one. " + ended,
				command(human.ShellFlag("--failed", "it failed permanently"), "checked: the work failed"),
			},
			{"If nothing happened, use this one. " + resumed, command("--retry", "checked: nothing happened")},
		}
	}
	if d.State != idem.Processing.String() {
		all = append(all, offer{"To remove the record, after a prompt that states the consequences:", human.ShellArgs("purge", key, "")})
	}
	return all
}

// Get returns the arguments that show the record with the given flags.
func (d detail) Get(flags string) string { return human.ShellArgs("get", d.Key.String(), flags) }

// Stats returns the arguments that count the scope.
func (b batch) Stats() string { return "stats " + human.ShellFlag("--scope", b.Scope) }

// flags adds the flag that selects the outbox to others.
func (l eventLink) flags(others ...string) string {
	if l.Bucket != "" {
		others = append(others, human.ShellFlag("--bucket", l.Bucket))
	}
	return strings.Join(others, " ")
}

// offers returns the command that requeues the listed events.
func (l outboxList) offers() []offer {
	if !l.Parked || len(l.Events) == 0 {
		return nil
	}
	return []offer{{"To retry all parked events:", "outbox retry " + l.flags("--all")}}
}

// offers returns the commands that requeue and drop the event.
func (e *outboxEvent) offers() []offer {
	switch {
	case e.ID == nil:
		return nil
	case !e.Parked:
		return []offer{{"To drop the oldest waiting event with this id:", human.ShellArgs("outbox drop", *e.ID, e.flags("--waiting"))}}
	}
	return []offer{
		{"To retry the event:", human.ShellArgs("outbox retry", *e.ID, e.flags())},
		{"To drop it:", human.ShellArgs("outbox drop", *e.ID, e.flags())},
	}
}

// Print returns the arguments that print the event with its payload. No flag selects a single
// parked event, so those print all of them.
func (e *outboxEvent) Print() string {
	only := "--after " + strconv.FormatUint(e.Number-1, 10) + " --limit 1"
	if e.Parked {
		only = "--parked --limit 0"
	}
	return "outbox ls " + e.flags(only, "-o jsonl --payload")
}
