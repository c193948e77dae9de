package summary

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

// Outputs sums the chunks of large outputs and responses by the key that they belong to. The zero value has read none.
type Outputs struct {
	Only idem.Key // unless zero, the one key whose chunks are read

	bytes  map[string]int // by kind.PartTag
	scopes int            // that were read to their end
	after  string
}

// Read continues to read the chunks, for about as long as given, and reports whether it has read them all.
func (o *Outputs) Read(ctx context.Context, store idem.Store, limit time.Duration) (done bool, err error) {
	began, tag := time.Now(), kind.PartTag(o.Only.String())
	prefix := kind.PartMark
	if o.Only != (idem.Key{}) {
		prefix = tag
	}
	for _, scope := range []string{kind.HTTPChunk, kind.RunChunk}[o.scopes:] {
		for chunk, err := range store.Scan(ctx, idem.Query{Prefix: scope + "/" + prefix, After: o.after, Expired: true, OmitValues: true}) {
			if err != nil && chunk.Key == (idem.Key{}) {
				return false, err
			} else if err != nil || len(chunk.Key.ID) < len(tag) { // the scan of the records reports a corrupt one
				continue
			}
			if o.bytes == nil {
				o.bytes = make(map[string]int)
			}
			o.bytes[chunk.Key.ID[:len(tag)]] += chunk.Size
			if o.after = chunk.Key.String(); time.Since(began) > limit {
				return false, nil
			}
		}
		o.scopes, o.after = o.scopes+1, ""
	}
	return true, nil
}

// Of returns the size of a key's chunks.
func (o *Outputs) Of(key idem.Key) int {
	if o.bytes == nil {
		return 0
	}
	return o.bytes[kind.PartTag(key.String())]
}
