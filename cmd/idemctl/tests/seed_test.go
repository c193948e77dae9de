package tests

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/proc"
)

// seed writes records with the library, as a service that has ended since.
//
//	seed FILE [KEY STATE [NAME=VALUE…]]
//
// Without a key it only makes the file. STATE is completed, failed, interrupted,
// paused (interrupted, and the next call goes on after a step), processing (owned by
// this test, which is alive), abandoned (stored as processing by an owner that is
// gone), overdue (stored as processing, its lease is over) or expired. NAME is
//
//	count        make so many; the key then holds a %d
//	age          how long ago it was created; default 1h
//	expires      in how long it expires; default 23h
//	took         how long the function ran; default 40ms
//	value        default {"ok":true} for completed
//	kind         default func
//	label        none by default
//	recovery     fail, rerun or reconcile; not known by default
//	replays, mismatches
func seed(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 || len(args) == 2 {
		ts.Fatalf("usage: seed FILE [KEY STATE [NAME=VALUE…]]")
	}
	ctx := context.Background()
	s, err := idem.OpenBoltStore(ctx, ts.MkAbs(args[0]), idem.Internal.Visitor(idem.BoltConfig{}))
	ts.Check(err)
	if len(args) == 1 {
		ts.Check(s.Close())
		return
	}
	plan := seedPlan{key: args[1], state: args[2], settings: map[string]string{
		"count": "1", "age": "1h", "expires": "23h", "took": "40ms", "kind": "func", "replays": "0", "mismatches": "0",
	}}
	for _, setting := range args[3:] {
		name, value, _ := strings.Cut(setting, "=")
		plan.settings[name] = value
	}
	ts.Check(errors.Join(plan.write(ctx, s), s.Close()))
}

type seedPlan struct {
	key, state string
	settings   map[string]string
	err        error
}

func (p *seedPlan) duration(name string) time.Duration {
	d, err := time.ParseDuration(p.settings[name])
	p.err = errors.Join(p.err, err)
	return d
}

func (p *seedPlan) number(name string) int {
	n, err := strconv.Atoi(p.settings[name])
	p.err = errors.Join(p.err, err)
	return n
}

func (p *seedPlan) recovery() idem.RecoveryKind {
	name, given := p.settings["recovery"]
	for _, kind := range []idem.RecoveryKind{idem.RecoveryFailClosed, idem.RecoveryRerun, idem.RecoveryReconcile} {
		if kind.String() == name {
			return kind
		}
	}
	if given {
		p.err = errors.Join(p.err, fmt.Errorf("unknown recovery %q", name))
	}
	return 0
}

func (p *seedPlan) write(ctx context.Context, s *idem.BoltStore) error {
	count := p.number("count")
	if p.err != nil {
		return p.err
	}
	errs := make([]error, count)
	var writers sync.WaitGroup
	slots := make(chan struct{}, 256) // so that commits are shared
	for i := range count {
		slots <- struct{}{}
		writers.Go(func() {
			defer func() { <-slots }()
			key := p.key
			if strings.Contains(key, "%") {
				key = fmt.Sprintf(key, i)
			}
			plan := *p
			errs[i] = plan.writeOne(ctx, s, key)
		})
	}
	writers.Wait()
	return errors.Join(errs...)
}

func (p *seedPlan) writeOne(ctx context.Context, s *idem.BoltStore, text string) error {
	key, err := idem.ParseKey(text)
	if err != nil {
		return err
	}
	rec, err := p.record(s, key)
	if err != nil {
		return err
	}
	if _, err := s.Create(ctx, rec); err != nil {
		return err
	}
	for range p.number("replays") {
		s.RecordEvent(idem.Event{Kind: idem.EventReplayed, Key: key})
	}
	for i := range p.number("mismatches") {
		other, err := idem.NewFingerprint(s.Secret(), map[string]int{"amount": i + 2})
		if err != nil {
			return err
		}
		s.RecordEvent(idem.Event{Kind: idem.EventMismatch, Key: key, Fingerprint: other})
	}
	s.RecordEvent(idem.Event{Kind: idem.EventExecuted, Key: key, Ran: p.duration("took")})
	return p.err
}

func (p *seedPlan) record(s *idem.BoltStore, key idem.Key) (idem.Record, error) {
	created := s.Now().Add(-p.duration("age"))
	var input any = map[string]int{"amount": 1}
	switch p.settings["kind"] { // as idem's own records of these kinds have it
	case "lock":
		input = nil
	case "run":
		input = idem.Parts{{Name: "argv"}}
	}
	fp, err := idem.NewFingerprint(s.Secret(), input)
	if err != nil {
		return idem.Record{}, err
	}
	rec := idem.Record{
		Key: key, Fingerprint: fp, Kind: p.settings["kind"], Owner: "r:" + strings.Repeat("0", 32) + "#0000000000000001",
		Attempt: 1, TraceID: "trace-1", OnInterrupted: p.recovery(), CreatedAt: created, StartedAt: created, UpdatedAt: created.Add(p.duration("took")),
		ExpiresAt: s.Now().Add(p.duration("expires")), Label: p.settings["label"],
	}
	switch p.state {
	case "completed":
		rec.State, rec.Value = idem.Completed, []byte(`{"ok":true}`)
	case "failed":
		rec.State, rec.Error = idem.Failed, "card declined"
	case "interrupted":
		rec.State, rec.Error = idem.Interrupted, "context deadline exceeded"
	case "paused":
		rec.State, rec.Error, rec.Resume = idem.Interrupted, "no answer", true
		rec.Steps = []idem.StepResult{{Name: "seat", Value: []byte("7")}}
	case "processing":
		rec.State, rec.LeaseUntil = idem.Processing, s.Now().Add(10*time.Minute)
		rec.Owner = proc.Self().String() + "#0000000000000001"
	case "abandoned":
		rec.State, rec.LeaseUntil = idem.Processing, s.Now().Add(10*time.Minute)
	case "overdue":
		rec.State, rec.LeaseUntil = idem.Processing, s.Now().Add(-4*time.Minute)
		rec.Owner = proc.Self().String() + "#0000000000000001"
	case "expired":
		rec.State, rec.Value, rec.ExpiresAt = idem.Completed, []byte("old"), s.Now().Add(-time.Minute)
	default:
		return rec, fmt.Errorf("unknown state %q", p.state)
	}
	if value, given := p.settings["value"]; given {
		rec.Value = []byte(value)
	}
	return rec, p.err
}

// loseJournal makes a store that has lost its journal, see writeWithoutJournal.
//
//	losejournal FILE
func loseJournal(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: losejournal FILE")
	}
	ts.Check(writeWithoutJournal(context.Background(), ts.MkAbs(args[0])))
}

// writeWithoutJournal makes a store with 40 records, the last 8 of them in a journal that is
// missing: what a copy of the file alone is, taken while a service has it open.
func writeWithoutJournal(ctx context.Context, path string) error {
	s, err := idem.OpenBoltStore(ctx, path+".served", idem.BoltConfig{})
	if err != nil {
		return err
	}
	plan := seedPlan{state: "completed", settings: map[string]string{
		"age": "1h", "expires": "23h", "took": "40ms", "kind": "func", "replays": "0", "mismatches": "0",
	}}
	for i := range 40 { // the journal begins after 32 commits
		err = errors.Join(err, plan.writeOne(ctx, s, fmt.Sprintf("charge/%02d", i)))
	}
	file, readErr := os.ReadFile(path + ".served")
	return errors.Join(err, readErr, os.WriteFile(path, file, 0o600), s.Close())
}
