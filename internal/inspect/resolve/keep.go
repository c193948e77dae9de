package resolve

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/result"
)

// This file keeps the result that a key has when an operator completes it without giving another.

// HasResult reports whether rec has something that completing it would keep: the output of its
// command, or the result of an earlier resolution. What a function returned with its error is no
// result, and neither is the message of a failure.
func HasResult(rec *idem.Record) bool {
	if res, ok := result.OfCommand(rec); ok {
		return rec.State != idem.Failed && res.KeptBytes() > 0
	}
	return rec.State == idem.Completed && rec.ValueOmitted == 0 && len(rec.Value) > 0
}

// Keeps reports whether duplicates of rec will get the result that it already has.
func (r *Resolution) Keeps(rec *idem.Record) bool {
	return r.Outcome == Completed && r.Value == nil && r.Status == 0 && len(r.Header) == 0 && HasResult(rec)
}

// keptValue returns the value of rec as that of a success.
func keptValue(rec *idem.Record) ([]byte, error) {
	res, ok := result.OfCommand(rec)
	if !ok {
		return rec.Value, nil
	}
	return json.Marshal(result.Command{
		Chunks: res.Chunks, Stored: res.Stored, End: res.End, NotKept: res.NotKept, Merged: res.Merged, Cut: res.Cut,
		StartedAt: res.StartedAt, Duration: res.Duration,
	})
}

// renewOutput makes the separately stored output of a resolved record last as long as the record.
func renewOutput(ctx context.Context, s idem.Store, rec *idem.Record) error {
	res, ok := result.OfCommand(rec)
	if !ok || res.Stored == nil {
		return nil
	}
	chunks := result.Chunks{Kind: kind.RunChunk, Key: rec.Key, Version: res.Stored.Version}
	if err := chunks.Renew(ctx, s, res.Stored.Records, rec.ExpiresAt.Sub(idem.StoreNow(s))); err != nil {
		return fmt.Errorf("its output was not renewed, so it may expire early: %w", err)
	}
	return nil
}
