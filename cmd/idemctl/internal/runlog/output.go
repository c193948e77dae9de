// Package runlog is what idemctl run leaves in a store: the result of a command, and its output, which
// may be too large for the record of the key.
package runlog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/chunks"
	"github.com/idembolt/idem/internal/kind"
)

const (
	// Kind is the kind of the records of runs.
	Kind = kind.Run
	// OutputKind is the kind of the records that hold parts of a large output.
	OutputKind = kind.RunChunk
	// StoringTime bounds the storing of a large output on a slow disk.
	StoringTime = 10 * time.Minute
)

// OutputOf names the records that hold the output of an attempt.
func OutputOf(key idem.Key, version uint64) chunks.Value {
	return chunks.Value{Kind: OutputKind, Key: key, Version: version}
}

// StoreOutput puts a large output into records of their own, which are kept for longer
// than the record that will refer to them. It stops if ctx ends. After an error nothing
// refers to what it may have left.
func StoreOutput(ctx context.Context, store idem.Store, value chunks.Value, retention time.Duration, large *runner.Spool) (*runner.Stored, error) {
	from, err := large.Reader()
	if err != nil {
		return nil, err
	}
	w := chunks.NewWriter(store, value, math.MaxInt64, retention+StoringTime)
	buf := make([]byte, chunks.Size)
	for err == nil {
		var n int
		n, err = from.Read(buf)
		w.Add(buf[:n])
		err = cmp.Or(context.Cause(ctx), err)
	}
	if !errors.Is(err, io.EOF) {
		w.Discard()
		return nil, err
	}
	n, ok := w.Finish()
	if !ok {
		return nil, cmp.Or(w.Err(), errors.New("it is too large to be stored"))
	}
	return &runner.Stored{Version: value.Version, Records: n, Bytes: large.Bytes()}, nil
}

// LargeResult returns the result of a resolved run whose output is too large for its record. It stores the output in chunks,
// replacing those that an interrupted attempt left.
func LargeResult(ctx context.Context, s idem.Store, rec *idem.Record, output []byte, retention time.Duration) ([]byte, error) {
	large, err := runner.NewSpool()
	if err != nil {
		return nil, err
	}
	defer large.Close()
	if err := errors.Join(large.Add(runner.Stdout, output), chunks.SweepKey(ctx, s, OutputKind, rec.Key, RefersToOutput)); err != nil {
		return nil, err
	}
	keep := max(retention, rec.ExpiresAt.Sub(idem.StoreNow(s))) // a record that is kept for longer stays so
	stored, err := StoreOutput(ctx, s, OutputOf(rec.Key, rec.Version), keep, large)
	if err != nil {
		return nil, fmt.Errorf("value file: %w", err)
	}
	return json.Marshal(runner.Result{StartedAt: rec.StartedAt, Stored: stored})
}

// ErrIncomplete is the error for output of which a part is missing in the store.
var ErrIncomplete = errors.New("a part of the recorded output is missing")

// PrintOutput prints what a run has printed. Its error is that of reading; those of the
// two streams are to be had from the printer.
func PrintOutput(ctx context.Context, store idem.Store, key idem.Key, res *runner.Result, to *runner.Printer) error {
	to.Print(res.Chunks...)
	if res.Stored == nil {
		return nil
	}
	n := 0
	for part, err := range OutputOf(key, res.Stored.Version).Read(ctx, store) {
		if errors.Is(err, idem.ErrCorrupt) || errors.Is(err, idem.ErrFormat) || errors.Is(err, chunks.ErrMissing) {
			return fmt.Errorf("%w: %w", ErrIncomplete, err)
		}
		if err != nil {
			return err
		}
		if _, err := to.Write(part); err != nil {
			return fmt.Errorf("%w: %w", ErrIncomplete, err)
		}
		n++
	}
	if n != res.Stored.Records || !to.Whole() {
		return ErrIncomplete
	}
	return nil
}

// SweepParts removes what is left of records that had parts in records of their own.
func SweepParts(ctx context.Context, store idem.Store) error {
	return errors.Join(idemhttp.Sweep(ctx, store), chunks.Sweep(ctx, store, OutputKind, RefersToOutput))
}

// RefersToOutput returns the version of the output that a record refers to.
func RefersToOutput(rec idem.Record) (version uint64, ok bool) {
	var res runner.Result
	if rec.Kind != Kind || json.Unmarshal(rec.Value, &res) != nil || res.Stored == nil {
		return 0, false
	}
	return res.Stored.Version, true
}
