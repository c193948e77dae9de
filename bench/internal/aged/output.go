package aged

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/result"
)

var largeOutput = text(200_000)

// text returns the same random letters in every run.
func text(size int) []byte {
	random, letters := rand.New(rand.NewPCG(1, 1)), make([]byte, size)
	for i := range letters {
		letters[i] = 'a' + byte(random.IntN(26))
	}
	return letters
}

// Output returns the large output of the n-th record, or nil. The caller must not change it.
func (s Store) Output(n int) []byte {
	if s.OutputEvery == 0 || n%s.OutputEvery != 0 {
		return nil
	}
	return largeOutput
}

// createWithOutput stores rec as the result of a command, whose output is in chunks under the version of the record's first write.
func createWithOutput(ctx context.Context, store *idem.BoltStore, rec idem.Record, output []byte) error {
	fingerprint, err := idem.NewFingerprint(store.Secret(), map[string]string{"argv": "job"})
	if err != nil {
		return err
	}
	rec.Kind, rec.Fingerprint = kind.Run, fingerprint
	first, err := store.Create(ctx, rec)
	if err != nil {
		return err
	}
	value := result.Chunks{Kind: kind.RunChunk, Key: rec.Key, Version: first.Version}
	w := result.NewChunkWriter(store, value, math.MaxInt64, time.Until(rec.ExpiresAt))
	w.Add(binary.AppendUvarint(nil, uint64(len(output))<<1)) // the header of a frame of standard output
	w.Add(output)
	count, ok := w.Finish()
	if !ok {
		return fmt.Errorf("storing the output of %s: %w", rec.Key, w.Err())
	}
	stored := result.StoredOutput{Version: first.Version, Records: count, Bytes: int64(len(output))}
	rec.Value, err = json.Marshal(result.Command{Stored: &stored, StartedAt: rec.StartedAt, Duration: time.Second})
	if err != nil {
		return err
	}
	_, err = store.Swap(ctx, first.Version, rec)
	return err
}
