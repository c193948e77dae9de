package each

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/schedule"
)

// wantsProgress reports whether to draw a progress line. The reader of a pipe, such as tee or less, may write to the terminal at
// any time, so the line could not keep clear of it.
func wantsProgress(a *app.App) bool {
	if !render.IsTTY(a.Err) || a.Getenv("TERM") == "dumb" || a.Flags.Quiet {
		return false
	}
	out, _ := a.Out.(*os.File)
	info, err := out.Stat()
	return err != nil || info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) == 0
}

// progressLine is the last line of a terminal, below the output of the items.
type progressLine struct {
	terminal io.Writer
	shown    bool
	midLine  io.Writer // the terminal, if its output did not end with a newline
}

func (p *progressLine) draw(text string) {
	if p.shown = !mayPrompt(p.terminal); p.shown {
		_, _ = io.WriteString(p.terminal, "\r"+text+"\x1b[K")
	}
}

// endOutput makes the next item, message or progress line start on a new line.
func (p *progressLine) endOutput() {
	if p.midLine != nil {
		_, _ = io.WriteString(p.midLine, "\n")
		p.midLine = nil
	}
}

func (p *progressLine) clear() {
	if p.shown && !mayPrompt(p.terminal) {
		_, _ = io.WriteString(p.terminal, "\r\x1b[K")
	}
	p.shown = false
}

// above returns a writer to w that does not mix with the line.
func (p *progressLine) above(w io.Writer) io.Writer {
	if !render.IsTTY(w) {
		return w
	}
	return aboveLine{p, w}
}

type aboveLine struct {
	line *progressLine
	to   io.Writer
}

// Write implements io.Writer.
func (a aboveLine) Write(data []byte) (int, error) {
	if len(data) > 0 {
		a.line.clear()
		a.line.midLine = nil
		if data[len(data)-1] != '\n' {
			a.line.midLine = a.to
		}
	}
	return a.to.Write(data)
}

// progressText describes a batch of total items, 0 if unknown. Skipped items take no time, so the estimate uses only those that ran.
func progressText(s *eachSummary, total, ran, limit int64, took time.Duration) string {
	const width = 24
	text := human.Plural(int(s.Items), "item")
	if total > 0 {
		total = max(total, s.Items) // the file may have grown
		text = fmt.Sprintf("[%-*s] %s/%s", width, strings.Repeat("=", int(width*s.Items/total)), human.Count(s.Items), human.Count(total))
	}
	if total > 0 && ran > 0 {
		left := total - s.Items
		if limit != schedule.NoLimit {
			left = min(left, limit-ran)
		}
		text += ", ETA " + human.Age((took / time.Duration(ran) * time.Duration(left)).Round(time.Second))
	}
	if s.Failed > 0 {
		text += ", " + human.Count(s.Failed) + " failed"
	}
	return text
}

// withRunning appends as many of the running items as fit into width columns.
func withRunning(text string, running []item, width int) string {
	const label, shortest = "; running ", 8
	best, names := render.Truncate(text, width), ""
	for i, it := range running {
		more := ""
		if n := len(running) - i - 1; n > 0 {
			more = fmt.Sprintf(" +%d", n)
		}
		room, name := width-len(text)-len(label)-len(more), render.Printable(it.text)
		if i > 0 {
			names += ", " + name
		} else {
			names = render.Truncate(name, max(room, shortest))
		}
		if render.Width(names) > room {
			break
		}
		best = text + label + names + more
	}
	return best
}

// runningItems are the items whose commands have started, by slot. Blocked output never holds its lock.
type runningItems struct {
	mu    sync.Mutex
	slots map[int]item
}

func (r *runningItems) add(slot int, it item) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.slots == nil {
		r.slots = map[int]item{}
	}
	r.slots[slot] = it
}

func (r *runningItems) remove(slot int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.slots, slot)
}

func (r *runningItems) oldestFirst() []item {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(maps.Values(r.slots), func(x, y item) int { return cmp.Compare(x.number, y.number) })
}
