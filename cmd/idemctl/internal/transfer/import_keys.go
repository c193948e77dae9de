package transfer

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/proxy"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/keylist"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/stores/bulk"
)

// keyFlags are the flags for importing another system's keys.
type keyFlags struct {
	keylist.Options
	scopeHeader, zone string
	set               *pflag.FlagSet
}

func (k *keyFlags) add(cmd *cobra.Command) {
	k.set = cmd.Flags()
	k.set.Var(app.NewTextFlag("scope", &k.Scope), "scope", "import a list, JSON Lines or CSV into `SCOPE`")
	k.set.Var(app.NewTextFlag("scope-header", &k.scopeHeader), "scope-header", "with --scope: add the tenant column to the scope, as the proxy adds `HEADER`")
	app.AddChoice(cmd, "format", &k.Format, keylist.Auto, "with --scope: `FORMAT` of the keys: auto, list, jsonl or csv", keylist.Auto, keylist.List, keylist.JSONL, keylist.CSV)
	k.set.StringToStringVar(&k.Columns, "column", nil, "with --scope: `FIELD=NAME` chooses the column for key, body, status, code, created, expires or tenant")
	k.set.Lookup("column").DefValue = ""
	k.set.StringToStringVar(&k.Statuses, "map-status", nil, "with --scope: `VALUE=STATUS` reads a status as completed, failed, processing or skip; * is any other value")
	k.set.Lookup("map-status").DefValue = ""
	app.AddEncoding(cmd, &k.Encoding, "with --scope: `ENCODING` of keys without a byte order mark, such as windows-1252, gb18030 or shift_jis (default utf-8)")
	k.set.BoolVar(&k.CleanKeys, "clean-keys", false, `with --scope: trim keys, and remove what spreadsheets and statements add, as in ="007", '007 and 7.0, but not 7.00`)
	app.AddChoice(cmd, "date-order", &k.DateOrder, "", "with --scope: `ORDER` of dates such as 01/02/2026, if the file does not show it: dmy or mdy", sheet.DayFirst, sheet.MonthFirst)
	k.set.Var(app.NewTextFlag("tz", &k.zone), "tz", "with --scope: time `ZONE` of dates without one; without it, creation dates are read as UTC")
	k.set.Var(app.NewDurationFlag(&k.Retention, 0), "retention", "with --scope: keep every key at least this long from now; without it, keys that have no expiry are kept for 400d")
	k.set.IntVar(&k.HTTPStatus, "status", 0, "with --scope: HTTP status `CODE` of completed keys that have none")
	k.set.BoolVar(&k.LowerUUIDs, "lower-uuids", false, "with --scope: convert UUIDs to lower case, as routes that require UUIDs do")
	k.AsIs.Register(cmd, keylist.DoubtKinds()...)
	// A full-width comma separates pairs only before a field or after a status, because names and values may contain one.
	k.respell("column", `，\s*([a-z]+=)`, ",$1")
	k.respell("map-status", `(=\s*[A-Za-z]+\s*)，`, "$1,")
}

// respell makes a flag replace the matches of a regular expression before it parses its text.
func (k *keyFlags) respell(name, pattern, replacement string) {
	f := k.set.Lookup(name)
	f.Value = respelled{f.Value, pattern, replacement}
}

type respelled struct {
	pflag.Value
	pattern, replacement string
}

// Set implements pflag.Value.
func (r respelled) Set(text string) error {
	return r.Value.Set(regexp.MustCompile(r.pattern).ReplaceAllString(text, r.replacement))
}

func (k *keyFlags) given() bool { return k.Scope != "" || k.scopeHeader != "" }

// check validates the flags and completes the options.
func (k *keyFlags) check(extendHint string) (err error) {
	isDefault := map[string]bool{
		"format": k.Format == keylist.Auto, "tz": strings.EqualFold(k.zone, "UTC"), "lower-uuids": !k.LowerUUIDs,
		"encoding": k.Encoding == sheet.EncodingUTF8, "clean-keys": !k.CleanKeys,
	}
	for _, name := range []string{"format", "column", "date-order", "tz", "retention", "status", "lower-uuids", "map-status", "encoding", "clean-keys", "as-is"} {
		if k.set.Changed(name) && !isDefault[name] && !k.given() {
			if name == "retention" {
				return app.Fail(app.ExitUsage, extendHint, "--retention requires --scope, and is only for another system's keys")
			}
			return app.Usage("--%s requires --scope", name)
		}
	}
	k.Now, k.Extend = time.Now().UTC().Truncate(time.Microsecond), k.set.Changed("retention")
	if !k.Extend {
		k.Retention = expiry.JobRetention
	}
	if k.set.Changed("status") && !note.ValidStatus(k.HTTPStatus) {
		return app.Usage("--status must be from 200 to 599")
	}
	if k.zone != "" {
		if k.Zone, err = time.LoadLocation(human.ZoneName(k.zone)); err != nil {
			return app.Usage("--tz: %w", err)
		}
	}
	if k.scopeHeader != "" {
		if k.TenantScope, err = proxy.TenantScopes(k.Scope, k.scopeHeader); err != nil {
			return app.Usage("--scope-header: %w", err)
		}
	}
	if k.Scope != "" {
		err = idem.Key{Scope: k.Scope, ID: "ID"}.Validate()
	}
	if err = cmp.Or(err, k.Validate(), idem.Policy{Retention: k.Retention, Lease: idem.MinLease}.Validate()); err != nil {
		return app.Usage("%w", err)
	}
	return nil
}

// storedStates implements keylist.Lookup.
func (c *importCommand) storedStates(ctx context.Context, keys []idem.Key) (states []idem.State, err error) {
	err = c.Use(ctx, app.Write, func(s app.Store) (err error) {
		states, err = bulk.AtOnce(ctx, keys, func(key idem.Key) (idem.State, error) {
			rec, err := s.Get(ctx, key)
			if errors.Is(err, idem.ErrNotFound) || err == nil && rec.Expired(c.keys.Now) {
				return 0, nil
			}
			return rec.State, err
		})
		return err
	})
	if errors.Is(err, app.ErrNoStore) {
		return make([]idem.State, len(keys)), nil
	}
	return states, err
}

// readKeys checks a whole file of keys and reports how it was read.
func (c *importCommand) readKeys(ctx context.Context, name string) (*importSource, error) {
	var keys *keylist.File
	c.keys.Stored = func(keys []idem.Key) ([]idem.State, error) { return c.storedStates(ctx, keys) }
	f, err := c.openRereadable(ctx, name, func(r io.Reader, again io.ReaderAt) (err error) {
		shown := app.NewProgress(c.App, "checked", 0, human.Count)
		sniffer := &sheet.Sniffer{From: r}
		keys, err = keylist.Check(sniffer, again, c.keys.Options, func(rows int) error {
			shown.Step(int64(rows))
			return context.Cause(ctx)
		})
		shown.End()
		rejected := err != nil && ctx.Err() == nil
		if workbook := sniffer.WorkbookError(); rejected && workbook != nil {
			keys.Messages, err = nil, workbook // it has no lines to correct
		}
		for _, message := range keys.Messages {
			c.Warn("%s", render.Printable(message))
		}
		if rejected {
			return app.Fail(app.ExitFailure, "", "%s: %w: nothing was imported", name, err)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	c.Note("Read %s.", render.Printable(keys.Layout))
	again := func() io.Reader { return io.NewSectionReader(f, 0, math.MaxInt64) }
	return &importSource{
		total: keys.Keys, plainList: keys.Layout == keylist.ListLayout, close: f.Close,
		records: func(each func(idem.Record) error) error { return keys.Records(again(), each) },
		twins:   func(each func(keylist.Twin) error) error { return keys.Twins(again(), each) },
	}, nil
}
