package repair

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/exporter"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
)

func newVerifyCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:     "verify FILE",
		GroupID: app.GroupMaintain,
		Short:   "Check a snapshot or an export",
		Long: `Checks that a snapshot or export is complete and intact, without changing it.
FILE is - for standard input.`,
		Example: "  idemctl verify /backup/idem.db\n  idemctl verify /backup/idem.jsonl -o json",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return app.Fail(app.ExitUsage, "idemctl verify FILE, or "+a.Hint("check")+" for the store itself", "no FILE given")
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error { return verify(cmd.Context(), a, args[0]) },
	}
}

// verifyJSON is the result in JSON; docs/json.md describes it.
type verifyJSON struct {
	Path     string   `json:"path"`
	Kind     string   `json:"kind"` // snapshot, store or export
	OK       bool     `json:"ok"`
	Store    *string  `json:"store"` // the id of the store that it is from
	At       *string  `json:"time"`  // when it was made
	Records  int      `json:"records"`
	Missing  int      `json:"missing"`               // could not be read when an export was made
	Secret   bool     `json:"secret"`                // it has the secret of the store
	Entries  int      `json:"bucket_keys,omitempty"` // of an export
	Omits    []string `json:"omits,omitempty"`       // what the store had and an export does not
	Problems []string `json:"problems"`              // the first ones
}

func verify(ctx context.Context, a *app.App, name string) error {
	pr, err := a.NewPrinter("verify")
	if err != nil {
		return err
	}
	v, err := verifyInput(ctx, a, name)
	if errors.Is(err, idem.ErrNotIdem) {
		return app.Fail(app.ExitFailure, "", "%s is neither a snapshot nor an export", name)
	}
	if err != nil {
		return err
	}
	v.Path, v.OK = name, len(v.Problems) == 0
	if pr.IsJSON() {
		err = pr.WriteJSON(a.Out, v)
	} else {
		p := page{app.NewPage(a, pr)}
		p.verified(&v)
		err = p.Err
	}
	if err == nil && !v.OK {
		err = app.Silent(app.ExitProblems)
	}
	return err
}

func verifyInput(ctx context.Context, a *app.App, name string) (v verifyJSON, err error) {
	from, regular, err := app.OpenInput(a, name)
	if err != nil {
		return v, err
	}
	defer func() { _ = from.Close() }()
	in := bufio.NewReader(from)
	const boltMagic = 0xED0CDAED
	if head, err := in.Peek(20); err == nil && binary.NativeEndian.Uint32(head[16:]) == boltMagic {
		if regular == nil {
			return verifyPiped(ctx, a, in)
		}
	} else if v, err = verifyExport(ctx, a, in); !errors.Is(err, archive.ErrNotExport) {
		return v, err
	}
	if regular == nil {
		return v, idem.ErrNotIdem
	}
	return verifyStore(ctx, a, name)
}

// verifyPiped checks a temporary copy of a snapshot.
func verifyPiped(ctx context.Context, a *app.App, from io.Reader) (verifyJSON, error) {
	f, err := os.CreateTemp("", "idemctl-verify-")
	if err != nil {
		return verifyJSON{}, err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	_, err = io.Copy(f, from)
	if err = errors.Join(err, f.Close()); err != nil {
		return verifyJSON{}, err
	}
	return verifyStore(ctx, a, f.Name())
}

func verifyExport(ctx context.Context, a *app.App, f io.Reader) (verifyJSON, error) {
	v := verifyJSON{Kind: "export", Problems: []string{}}
	progress := app.NewProgress(a, "read", 0, human.Count)
	defer progress.Clear()
	contents, err := archive.Read(f, func(idem.Record) error {
		v.Records++
		progress.Step(int64(v.Records))
		return context.Cause(ctx)
	})
	if errors.Is(err, archive.ErrDamaged) {
		v.Problems, err = append(v.Problems, err.Error()), nil
	}
	exporter.WarnOmitted(a, contents.Header)
	if err == nil && len(v.Problems) == 0 && contents.Secret == nil {
		a.Warn("the export lacks the secret, so it cannot replace a lost store")
	}
	v.Entries, v.Omits = contents.Entries, contents.Omits
	at := shown.ClockOffset(contents.Behind).Wall(contents.At)
	v.Store, v.At, v.Missing, v.Secret = app.Optional(contents.Store), admin.Time(at), contents.Damaged, contents.Secret != nil
	return v, err
}

func verifyStore(ctx context.Context, a *app.App, name string) (verifyJSON, error) {
	v := verifyJSON{Kind: "store", Secret: true, Problems: []string{}}
	a.Flags.DB, a.Flags.Addr = name, "" // hints name it, too
	found, err := checkStore(ctx, a, name)
	if err != nil {
		return v, err
	}
	if found.info.Loss != "" {
		a.Note("Warning: the store had lost records to corruption. This file rejects their keys.")
	}
	v.Store, v.Records = app.Optional(found.info.ID), found.Records
	if found.info.SnapshotOf != "" {
		v.Kind, v.Store, v.At = "snapshot", app.Optional(found.info.SnapshotOf), admin.Time(found.info.SnapshotAt)
	}
	for _, f := range found.Findings {
		v.Problems = append(v.Problems, findingText(f))
	}
	return v, nil
}

func (p *page) verified(v *verifyJSON) {
	text := v.Kind
	if v.Store != nil {
		if v.Kind != "store" {
			text += " of store"
		}
		text += " " + render.Escape(*v.Store)
	}
	if v.At != nil {
		text += ", made " + *v.At
	}
	p.Line("%s", text)
	p.Line("%s   %s", human.Plural(v.Records, "record"), p.status(len(v.Problems)))
	if v.Entries > 0 {
		p.Line("%s", human.Plural(v.Entries, "bucket key"))
	}
	if v.Missing > 0 {
		p.Line("%s %s missing: they could not be read when it was made", p.Printer.Term.Paint(render.Yellow, "warning:"), human.Plural(v.Missing, "record"))
	}
	for _, problem := range v.Problems[:min(20, len(v.Problems))] {
		p.Line("%s", render.Printable(problem))
	}
}
