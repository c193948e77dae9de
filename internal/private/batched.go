package private

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/private/rules"
)

// Batched returns a view of file whose Get, Create, Swap and Delete go to a batch of its engine.
// Get omits the counts of a record, and Scan does not see the batch.
//
// If the batch fills up among the chunks of a value, Amend returns engine.ErrBatchFull and leaves its position in chunks. Once that
// batch has committed, the same call continues in another one, even on another opening of the file.
func Batched(file *idem.BoltStore, batch *engine.Batch, chunks *rules.ChunkProgress) idem.Store {
	return rules.RegisteredBatched[idem.BoltStore, engine.Batch, idem.Store]()(file, batch, chunks)
}
