package inspect

import (
	"bytes"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
)

const (
	// topInterval is how often top looks and draws.
	topInterval = 2 * time.Second
	// topWindow is how many intervals the rates are about, topTrend how many a line of them shows.
	topWindow = 5
	topTrend  = 30
)

func newTopCommand(a *app.App) *cobra.Command {
	var once bool
	cmd := &cobra.Command{
		Use:     "top",
		GroupID: app.GroupInspect,
		Short:   "Watch a service's call rates and running attempts",
		Long: `Shows call outcomes, the replay rate and running attempts, oldest first, every 2
seconds until Ctrl-C. In a pipe or with --once, it samples for 2 seconds and
prints once. The overhead is small and independent of the store's size. Live
rates cover the last 10 seconds.`,
		Example: "  idemctl top\n  idemctl top --once -o json",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return top(cmd.Context(), a, once) },
	}
	cmd.Flags().BoolVar(&once, "once", false, "print once and exit")
	return cmd
}

// sample is what a service says of itself at one moment.
type sample struct {
	at       time.Time // by this process
	service  admin.Process
	counters idem.Counters
	now      time.Time // by the service
	info     idem.BoltInfo
	attempts admin.Attempts
}

func takeSample(ctx context.Context, service *admin.Client) (s sample, err error) {
	s.at, s.service = time.Now(), service.Service()
	if s.counters, err = service.Counters(ctx); err != nil {
		return s, err
	}
	if s.info, err = service.Info(ctx); err != nil {
		return s, err
	}
	s.attempts, err = service.Attempts(ctx)
	s.toDates()
	return s, err
}

// toDates converts the store times of the attempts and the file. They are then as far from now as they were from info.Now.
func (s *sample) toDates() {
	o := shown.OffsetOf(&s.info)
	s.info, s.now = o.Info(s.info), o.Wall(s.info.Now)
	for i := range s.attempts.List {
		records.ConvertRecord(&s.attempts.List[i], o)
	}
	if i := s.attempts.Interrupted; i != nil {
		o.Convert(&i.Oldest, &i.SettleBy, &i.At)
	}
}

func top(ctx context.Context, a *app.App, once bool) (err error) {
	pr, err := a.NewPrinter("top")
	if err != nil {
		return err
	}
	service, err := a.DialService(ctx)
	if err != nil {
		return err
	}
	defer service.Close()
	first, err := takeSample(ctx, service)
	if err != nil {
		return app.ServiceError(ctx, err)
	}
	seen := watched{first}
	if once || !render.IsTTY(a.Out) || a.Getenv("TERM") == "dumb" || pr.IsJSON() {
		return topOnce(ctx, a, pr, service, seen)
	}
	screen, err := render.OpenScreen(a.Out)
	defer func() {
		if closed := screen.Close(); err == nil {
			err = closed
		}
	}()
	for err == nil {
		if pr, err = a.NewPrinter("top"); err != nil { // the terminal may have another size now
			return err
		}
		var text bytes.Buffer
		p := page{app.NewPage(a, pr)}
		p.Out = &text
		p.Line("%s", pr.Term.Paint(render.Dim, "Every "+human.Age(topInterval)+". Press Ctrl-C to stop."))
		p.top(seen)
		if err := screen.Draw(text.String(), pr.Term.Height); err != nil {
			return err
		}
		seen, err = seen.next(ctx, service)
	}
	return err
}

func topOnce(ctx context.Context, a *app.App, pr app.Printer, service *admin.Client, seen watched) error {
	seen, err := seen.next(ctx, service)
	if err != nil {
		return err
	}
	if pr.IsJSON() {
		return pr.WriteJSON(a.Out, newTopJSON(seen))
	}
	p := page{app.NewPage(a, pr)}
	p.top(seen)
	return p.Err
}

// watched are the latest samples, the oldest first. There is at least one.
type watched []sample

// next waits for the next sample.
func (w watched) next(ctx context.Context, service *admin.Client) (watched, error) {
	if !retry.Sleep(ctx, topInterval) {
		return w, app.ServiceError(ctx, context.Cause(ctx))
	}
	s, err := takeSample(ctx, service)
	if err != nil {
		return w, app.ServiceError(ctx, err)
	}
	return append(w[max(0, len(w)-topTrend):], s), nil
}

func (w watched) last() *sample { return &w[len(w)-1] }

// window are the samples that rates are taken from.
func (w watched) window() watched { return w[max(0, len(w)-1-topWindow):] }

// events counts what happened between the first and the last sample.
func (w watched) events() idem.CallCounts {
	sum := idem.CallCounts{Events: make(map[idem.EventKind]uint64), Ran: make(idem.Durations)}
	for _, kind := range idem.EventKinds() {
		sum.Events[kind] = w.last().counters.Of(kind) - w[0].counters.Of(kind)
	}
	for bound, n := range w.last().counters.Ran {
		sum.Ran[bound] = n - w[0].counters.Ran[bound]
	}
	return sum
}

// rate is how many of the events there were in a second.
func (w watched) rate(events uint64) float64 {
	seconds := w.last().at.Sub(w[0].at).Seconds()
	if seconds == 0 {
		return 0
	}
	return float64(events) / seconds
}

// trend is the number of events of a kind in each interval.
func (w watched) trend(kind idem.EventKind) []float64 {
	var counts []float64
	for i := range w[1:] {
		counts = append(counts, w[i:i+2].rate(w[i : i+2].events().Events[kind]))
	}
	return counts
}
