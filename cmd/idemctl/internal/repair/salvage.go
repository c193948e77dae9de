package repair

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/inspect/walltime"
)

func newSalvageCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:     "salvage NEW",
		GroupID: app.GroupMaintain,
		Short:   "Copy what is readable of a corrupt store into a new one",
		Long: `Writes every readable record and bucket of the file and its journal into the
new store NEW, and reports what was lost. The original is only read. Stop the
service first, and put NEW in place with idemctl restore.

Keys that may have been lost are rejected, so that they cannot run twice, until
their retention ends or an operator accepts the loss.

Exit code 0 means that nothing was lost, 4 that NEW was written but may lack
something, 6 that the store is in use.`,
		SuggestFor: []string{"recover", "repair"},
		Example:    "  idemctl salvage new.db\n  idemctl salvage /tmp/new.db --db /mnt/card/idem.db -o json",
		Args:       cobra.ExactArgs(1),
		RunE:       func(cmd *cobra.Command, args []string) error { return salvage(cmd.Context(), a, args[0]) },
	}
}

// salvaged is the outcome in JSON; docs/json.md describes it.
type salvaged struct {
	Path      string                    `json:"path"`
	Complete  bool                      `json:"complete"`
	Records   int                       `json:"records"`
	Withheld  int                       `json:"withheld"`
	Buckets   []recovery.SalvagedBucket `json:"buckets"`
	Lost      []lostKeys                `json:"lost"`
	AcceptKey string                    `json:"accept_key"`
	NewSecret bool                      `json:"new_secret"`
	Problems  []string                  `json:"problems"`
}

type lostKeys struct {
	From     string    `json:"from"`
	To       string    `json:"to"`
	Keys     []string  `json:"keys"`
	Filtered bool      `json:"filtered"`
	Until    time.Time `json:"until"`
}

func newSalvaged(path string, s *recovery.Salvaged) *salvaged {
	r := &salvaged{
		Path: path, Complete: s.Complete, Records: s.Records, Withheld: s.Withheld, AcceptKey: s.Accept, NewSecret: s.NewSecret,
		Buckets: append([]recovery.SalvagedBucket{}, s.Buckets...), Lost: []lostKeys{}, Problems: append([]string{}, s.Problems...),
	}
	for _, l := range s.Lost {
		keys := slices.DeleteFunc(append([]string{}, l.Keys...), func(key string) bool { return slices.Contains(l.Except, key) })
		r.Lost = append(r.Lost, lostKeys{strings.TrimSuffix(l.From, "\x00"), strings.TrimSuffix(l.To, "\x00"), keys, len(l.Filter) > 0, walltime.Offset(s.Offset).Wall(l.Until).UTC()})
	}
	return r
}

func salvage(ctx context.Context, a *app.App, name string) error {
	pr, err := a.NewPrinter("salvage")
	if err != nil {
		return err
	}
	from, to, err := salvagePaths(a, name)
	if err != nil {
		return err
	}
	s, err := recovery.Salvage(ctx, from, to)
	for began := time.Now(); errors.Is(err, engine.ErrLocked) && time.Since(began) < a.Flags.LockTimeout && app.Sleep(ctx, app.YieldTime); {
		s, err = recovery.Salvage(ctx, from, to)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, engine.ErrLocked):
		return app.Fail(app.ExitLocked, app.HolderHint(from, "stop the service"), "%s is in use", from)
	case errors.Is(err, fs.ErrExist):
		return app.Fail(app.ExitFailure, "another name for the new store", "%w", err)
	case err != nil:
		return err
	}
	result := newSalvaged(to, &s)
	if pr.IsJSON() {
		err = pr.WriteJSON(a.Out, result)
	} else {
		p := page{app.NewPage(a, pr)}
		p.salvaged(a, result)
		records.NoteHidden(ctx, a, to)
		err = p.Err
	}
	if err == nil && !result.Complete {
		return app.Silent(app.ExitProblems)
	}
	return err
}

func salvagePaths(a *app.App, name string) (from, to string, err error) {
	if err := a.FileOnly(); err != nil {
		return "", "", err
	}
	if name == "" || name == "-" {
		return "", "", app.Usage("salvage needs a file name for the new store")
	}
	if from, _, err = a.DBPath(); err != nil {
		return "", "", err
	}
	if err := app.RejectJournal(from, app.ExitFailure); err != nil {
		return "", "", err
	}
	if _, err := os.Lstat(from); errors.Is(err, fs.ErrNotExist) {
		return "", "", app.Fail(app.ExitFailure, "--db with the path of the corrupt store", "no store at %s", from)
	}
	if from, err = filepath.Abs(from); err != nil {
		return "", "", err
	}
	to, err = filepath.Abs(name)
	return from, to, err
}

func (p *page) salvaged(a *app.App, r *salvaged) {
	p.firstLines("Corrupt:", r.Problems)
	p.Line("Salvaged %s to %s.", app.Plural(r.Records+r.Withheld, "record"), render.Printable(r.Path))
	for _, b := range r.Buckets {
		note := ""
		if b.Damaged {
			note = "; some may be missing"
		}
		p.Line("Bucket %s: %s%s.", render.Escape(b.Name), app.Plural(b.Entries, "key"), note)
	}
	var lost []string
	for _, l := range r.Lost {
		for _, keys := range l.describe() {
			lost = append(lost, keys+", until "+l.Until.Format(time.RFC3339))
		}
	}
	p.firstLines("Rejected:", lost)
	if r.Withheld > 0 {
		p.Line("Rejected keys have %s that may be outdated.", app.Plural(r.Withheld, "salvaged record"))
	}
	if r.NewSecret {
		p.Line("The secret is lost: a retry of a salvaged key is rejected as a mismatch.")
	}
	if r.Complete {
		p.Line("Nothing was lost.")
	} else if len(r.Lost) == 0 {
		p.Line("No record was lost, but application buckets may be incomplete or missing.")
	}
	p.Line("To use the new store: %s", a.Hint("restore "+render.ShellQuote(r.Path)))
	if r.AcceptKey != "" {
		p.Line("Then, to let lost keys run again: %s", a.Hint("purge --damaged "+r.AcceptKey))
	}
}

func (l lostKeys) describe() []string {
	if len(l.Keys) > 0 {
		return l.Keys
	}
	text := "all keys"
	if l.Filtered {
		text = "lost keys"
	}
	if l.From != "" {
		text += " from " + strconv.Quote(l.From)
	}
	if l.To != "" {
		text += " up to " + strconv.Quote(l.To)
	}
	return []string{text}
}

func (p *page) firstLines(label string, lines []string) {
	const most = 20
	for _, line := range lines[:min(most, len(lines))] {
		p.Line("%s %s", label, render.Printable(line))
	}
	if len(lines) > most {
		p.Line("…and %s more (-o json for all)", render.Count(int64(len(lines)-most)))
	}
}
