package result

import (
	"context"
	"encoding/json"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
)

// This file defines the stored form of a command's result, which idemctl run and idemctl each write.

// Stream is one of a command's outputs, by its file descriptor.
type Stream uint8

// The two outputs.
const (
	Stdout Stream = 1
	Stderr Stream = 2
)

// Command is how a command ended and what it printed. Its JSON is a stored format.
type Command struct {
	ExitCode int `json:"exit_code"`
	// Chunks is the recorded output in the order it was read. If Stored is set, that continues it.
	Chunks []Piece       `json:"chunks,omitempty"`
	Stored *StoredOutput `json:"stored,omitempty"`
	// End is the last output of a command that did not succeed, if Chunks lacks some of it.
	End *OutputEnd `json:"end,omitempty"`
	// NotKept is the number of bytes printed after Chunks and Stored, including those in End.
	NotKept   int64         `json:"not_kept,omitempty"`
	StartedAt time.Time     `json:"started_at"`
	Duration  time.Duration `json:"duration_ns"` // 0 unless the output is that of a real run
	// Merged means that standard error was recorded as part of standard output.
	Merged bool `json:"merged,omitempty"`
	// Cut means that reading ended while a background process was still writing. NotKept is then a positive lower bound.
	Cut bool `json:"cut,omitempty"`
	// Unflushed means that the command succeeded, but the flush failed, so its files may be lost.
	Unflushed bool `json:"unflushed,omitempty"`
	// AwaitsFlush is set only in the claim of a command that has succeeded, while its files await a flush.
	AwaitsFlush *Mount `json:"awaits_flush,omitempty"`
	// FailedCalls is how many calls of the key have counted towards --give-up-after.
	FailedCalls int `json:"failed_calls,omitempty"`
	// OwnExpiry marks the expiry that run has given to the record.
	OwnExpiry *expiry.Own `json:"own_expiry,omitempty"`
	// Input is what the command did with a pipe on its standard input.
	Input InputUse `json:"stdin,omitempty"`
	// InputShared means that a consumed pipe may have been read by a caller, instead of or in
	// addition to the command.
	InputShared bool `json:"stdin_shared,omitempty"`
	// Inputs has the hashes of --input files, masked and tagged by their size, times and inode. It
	// only saves reading them, and may be dropped.
	Inputs [][]byte `json:"inputs,omitempty"`
	// InputChanged means that an --input file changed while the command ran. Calls then follow
	// --on-change, whatever the file's content.
	InputChanged bool `json:"input_changed,omitempty"`
}

// Mount is a file system for as long as it stays mounted, and so keeps the writes that are not flushed.
type Mount struct {
	Boot string `json:"boot"`
	ID   string `json:"mount"` // unique within the boot
	Dir  string `json:"dir"`   // a directory on it
}

// InputUse is what a command did with a pipe on its standard input. It is empty if there
// was none, or if the writer was still there at the end.
type InputUse string

// Piece is a piece of output.
type Piece struct {
	Stream Stream `json:"fd"`
	Data   []byte `json:"data"`
}

// StoredOutput refers to output in separate records.
type StoredOutput struct {
	Version uint64 `json:"version"` // of the attempt that wrote them
	Records int    `json:"records"`
	Bytes   int64  `json:"bytes"` // of all recorded output, including the result's Chunks
}

// OutputEnd is the last output of a command. It can repeat a part of the other recorded output.
type OutputEnd struct {
	Offset int64   `json:"offset"` // the number of bytes printed before it
	Chunks []Piece `json:"chunks"`
}

// OfCommand returns the result in a command's record, in any state. It reports false if the record holds none.
func OfCommand(rec *idem.Record) (res Command, ok bool) {
	ok = rec.BuiltinKind() == kind.Run && json.Unmarshal(rec.Value, &res) == nil
	return res, ok
}

// Unflushed reports whether an interrupted record is that of a command whose files could not be flushed.
func Unflushed(rec *idem.Record) bool {
	res, ok := OfCommand(rec)
	return ok && res.Unflushed
}

// OutputBytes is how much recorded output the result has or refers to, apart from End.
func (r *Command) OutputBytes() (n int64) {
	if r.Stored != nil {
		return r.Stored.Bytes
	}
	for _, c := range r.Chunks {
		n += int64(len(c.Data))
	}
	return n
}

// KeptBytes is OutputBytes plus what only End has.
func (r *Command) KeptBytes() int64 {
	start := r.OutputBytes()
	if r.End == nil {
		return start
	}
	end := (&Command{Chunks: r.End.Chunks}).OutputBytes()
	return min(start+end, r.End.Offset+end)
}

// Missing is how many bytes of the output were not recorded. If Cut is set, it is a lower bound.
func (r *Command) Missing() int64 {
	if r.End == nil {
		return r.NotKept
	}
	gap := max(0, r.End.Offset-r.OutputBytes())
	if r.Cut {
		return gap + 1
	}
	return gap
}

// DescribeMissing names the output that was not recorded, as the subject of a sentence.
func (r *Command) DescribeMissing() string {
	if r.End == nil {
		return "the last " + human.Bytes(r.Missing()) + " of the output"
	}
	return human.Bytes(r.Missing()) + " in the middle of the output"
}

// RefersToOutput returns the version of the separately stored output that a record refers to.
func RefersToOutput(rec idem.Record) (version uint64, ok bool) {
	var res Command
	if rec.Kind != kind.Run || json.Unmarshal(rec.Value, &res) != nil || res.Stored == nil {
		return 0, false
	}
	return res.Stored.Version, true
}

// SweepOutput removes the output of a key that its record no longer refers to.
func SweepOutput(ctx context.Context, s idem.Store, key idem.Key) error {
	return SweepChunksOf(ctx, s, kind.RunChunk, key, RefersToOutput)
}
