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
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/result"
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
func OutputOf(key idem.Key, version uint64) result.Chunks {
	return result.Chunks{Kind: OutputKind, Key: key, Version: version}
}

// StoreOutput puts a large output into records of their own, which are kept for a little longer
// than the retention. It omits head, the beginning that stays in the record of the key. It stops if
// ctx ends. After an error nothing refers to what it may have left.
func StoreOutput(ctx context.Context, store idem.Store, value result.Chunks, retention time.Duration, large *runner.Spool,
	head []result.Piece,
) (*result.StoredOutput, error) {
	from, err := large.Reader()
	if err == nil {
		from, err = withoutHead(from, (&result.Command{Chunks: head}).OutputBytes())
	}
	if err != nil {
		return nil, err
	}
	w := result.NewChunkWriter(store, value, math.MaxInt64, retention+StoringTime)
	buf := make([]byte, result.ChunkSize)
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
	return &result.StoredOutput{Version: value.Version, Records: n, Bytes: large.Bytes()}, nil
}

// LargeResult returns the result of a resolved run whose output is too large for its record. It stores the output in chunks,
// replacing those that an interrupted attempt left.
func LargeResult(ctx context.Context, s idem.Store, rec *idem.Record, output []byte, retention time.Duration) ([]byte, error) {
	large, err := runner.NewSpool()
	if err != nil {
		return nil, err
	}
	defer large.Close()
	if err := errors.Join(large.Add(result.Stdout, output), result.SweepOutput(ctx, s, rec.Key)); err != nil {
		return nil, err
	}
	carried, now := rec.Carried(), idem.StoreNow(s)
	least := expiry.OfOutcome(carried.ExpiresAt, carried.OrdinaryExpiry(), carried.Floor.Retention, now)
	keep := max(retention, least.Sub(now)) // a record that is kept for longer stays so
	stored, err := StoreOutput(ctx, s, OutputOf(rec.Key, rec.Version), keep, large, nil)
	if err != nil {
		return nil, fmt.Errorf("value file: %w", err)
	}
	return json.Marshal(result.Command{StartedAt: rec.StartedAt, Stored: stored})
}
