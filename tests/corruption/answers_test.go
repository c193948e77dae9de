package corruption_test

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/outbox"
)

// TestTortureAnswers checks that a corrupt store gives the right answer or an error, also after it was written to and reopened,
// and that Check reports whatever causes an error.
func TestTortureAnswers(t *testing.T) {
	t.Parallel()
	sweep(t, checkAnswers)
}

func checkAnswers(t *testing.T, m image, _ layout, d corruption, path string) {
	ctx := t.Context()
	use := func(readOnly bool, fn func(s *idem.BoltStore)) {
		c := d.config(t)
		c.ReadOnly = readOnly
		s, err := idem.OpenBoltStore(ctx, path, c)
		if err != nil {
			require.NotEqual(t, "unused", d.in.what, "open: %v", err)
			requireDetected(t, "open", err)
			return
		}
		defer func() { _ = s.Close() }() // a corrupt store may fail to write
		fn(s)
	}
	use(true, func(s *idem.BoltStore) {
		report, err := s.Check(ctx)
		requireDetected(t, "check", err)
		failed, events := m.failedKeys(t, s), m.intactEvents(t, s)
		if err == nil && report.Problems == 0 && (len(failed) > 0 || events < len(m.events) && !d.renames(m)) {
			t.Fatalf("check finds nothing, but %d keys fail and %d events are unreadable", len(failed), len(m.events)-events)
		}
	})
	use(false, func(s *idem.BoltStore) {
		for k := range m.records {
			if _, err := s.Create(ctx, record(s, k, 1)); err == nil {
				t.Fatalf("silent rerun: %s was claimed again", k)
			}
		}
		for i := range 3 {
			rec, err := s.Create(ctx, record(s, key(1000+i), 3000))
			if requireDetected(t, "create", err); err == nil && rec.Version <= m.version {
				t.Fatalf("version %d was issued twice", rec.Version)
			}
		}
		_, err := s.Expire(ctx, 1000)
		requireDetected(t, "expire", err)
	})
	use(true, func(s *idem.BoltStore) { m.failedKeys(t, s) })
}

// requireDetected accepts nil and the errors that report corruption, and name the next step.
func requireDetected(t *testing.T, call string, err error) {
	t.Helper()
	if err != nil && !errors.Is(err, idem.ErrCorrupt) && !errors.Is(err, idem.ErrJournal) {
		t.Fatalf("%s does not report corruption: %v", call, err)
	}
	if err != nil && !strings.Contains(err.Error(), "idemctl ") {
		t.Fatalf("%s names no next step: %v", call, err)
	}
}

// failedKeys returns the keys that fail closed. Every other answer must be right.
func (c *contents) failedKeys(t *testing.T, s *idem.BoltStore) (failed []idem.Key) {
	t.Helper()
	if !bytes.Equal(c.secret, s.Secret()) {
		t.Fatal("wrong secret")
	}
	if time.Since(s.Now()).Abs() > time.Hour {
		t.Fatalf("wrong time: %s", s.Now())
	}
	right := func(call string, got idem.Record) {
		t.Helper()
		if want := c.records[got.Key]; got.Version != want.Version || !bytes.Equal(got.Value, want.Value) || !got.ExpiresAt.Equal(want.ExpiresAt) {
			t.Fatalf("wrong value: %s returns version %d of %s, want %d", call, got.Version, got.Key, want.Version)
		}
	}
	for _, k := range c.keys {
		got, err := s.Get(t.Context(), k)
		switch _, exists := c.records[k]; {
		case err == nil:
			right("get", got)
		case !errors.Is(err, idem.ErrNotFound):
			requireDetected(t, "get", err)
			failed = append(failed, k)
		case exists:
			t.Fatalf("silent rerun: %s is absent", k)
		}
	}
	for _, k := range c.tail {
		_, err := s.Get(t.Context(), k)
		requireDetected(t, "get "+k.String(), err)
	}
	listed, complete := 0, true
	for got, err := range s.Scan(t.Context(), idem.Query{Prefix: "pay/"}) {
		if requireDetected(t, "scan", err); err != nil {
			complete = false
		} else if len(got.Value) != 3000 { // not written after the corruption
			right("scan", got)
			listed++
		}
	}
	if complete && listed < len(c.records)-len(failed) {
		t.Fatalf("scan silently omits %d records", len(c.records)-len(failed)-listed)
	}
	return failed
}

// intactEvents counts the events that can be published. None may have changed.
func (c *contents) intactEvents(t *testing.T, s *idem.BoltStore) (intact int) {
	t.Helper()
	box, err := outbox.New(s)
	require.NoError(t, err)
	entries, err := box.List(t.Context(), 0, 100)
	if !errors.Is(err, outbox.ErrInvalidEvent) {
		requireDetected(t, "outbox", err)
	}
	want := make(map[string]outbox.Event)
	for _, e := range c.events {
		want[e.Event.ID] = e.Event
	}
	for _, e := range entries {
		if e.Err != nil {
			continue
		}
		if intact++; !reflect.DeepEqual(want[e.Event.ID], e.Event) {
			t.Fatal("wrong event:", e.Number)
		}
	}
	return intact
}
