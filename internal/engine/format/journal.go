package format

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/idembolt/idem/internal/engine/storage"
)

// withCensus is set in the length of the state if a census follows it. Builds before have written none.
const withCensus = 1 << 31

// EncodeBatchState returns what a batch of the log says beside its entries: 8 bytes highest version in the file at that
// time, 4 bytes length of the state, the state, the census, and counts as JSON if there are any.
func EncodeBatchState(file uint64, s State, c Census, counts Counts) []byte {
	enc, census := s.Encode(), c.encode()
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 8+4+len(enc)+len(census)), file)
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(enc))|withCensus), enc...)
	b = append(b, census...)
	if counts.Empty() {
		return b
	}
	text, err := json.Marshal(counts)
	if err != nil {
		return b // counts are best effort
	}
	return append(b, text...)
}

// DecodeBatchState reverses EncodeBatchState. c is nil if an earlier build wrote the batch.
func DecodeBatchState(b []byte) (file uint64, s State, c Census, counts Counts, err error) {
	const fixed = 8 + 4
	if len(b) < fixed || int64(binary.BigEndian.Uint32(b[8:])&^withCensus) > int64(len(b)-fixed) {
		return 0, s, c, counts, fmt.Errorf("%w: the state of a journal's batch", storage.ErrCorrupt)
	}
	file = binary.BigEndian.Uint64(b)
	length := binary.BigEndian.Uint32(b[8:])
	enc, rest := b[fixed:][:length&^withCensus], b[fixed:][length&^withCensus:]
	if s, err = DecodeState(enc); err == nil && length&withCensus != 0 {
		c, rest, err = decodeCensus(rest)
	}
	if err != nil || len(rest) == 0 {
		return file, s, c, counts, err
	}
	if err := json.Unmarshal(rest, &counts); err != nil {
		return file, s, c, counts, errors.Join(storage.ErrCorrupt, fmt.Errorf("the counts of a journal's batch: %w", err))
	}
	return file, s, c, counts, nil
}
