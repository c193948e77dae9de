// Package format defines what a store keeps in its file and journal, and reads and writes each part. docs/format.md describes the
// encodings.
package format

import "github.com/idembolt/idem/internal/engine/run"

// Bucket and key names of the file. Names that begin with "idem." are reserved; those of
// package run are not here.
var (
	BucketMeta   = []byte("idem.meta")
	BucketTree   = run.TreeBucket
	BucketExpiry = []byte("idem.expiry")
	BucketCounts = run.NotesBucket
	BucketHours  = []byte("idem.history")
	BucketCensus = []byte("idem.census")

	MetaFormat  = []byte("format")
	MetaID      = []byte("id")
	MetaSecret  = []byte("secret")
	MetaCreated = []byte("created")
	MetaState   = []byte("state")
	MetaMachine = []byte("machine")
	MetaNoLog   = []byte("journal") // why the last service that needed a log had none
	MetaOrigin  = []byte("origin")  // of a snapshot that nobody has written to yet
	MetaGrace   = []byte("grace")   // the grace period that the last service configured, unless it had the default
	MetaLog     = []byte("log")     // there is a log beside the file that it cannot do without
)

// MetaReplaced identifies the journal of the store that a restored file has replaced. Two files cannot be replaced atomically, so
// that journal may still be there. The first commit removes the entry.
var MetaReplaced = []byte("replaced")

// MetaLost holds the lost ranges.
var MetaLost = []byte("lost")

// MetaAbandoned is present while pages that are not free may hold outdated items or index entries; see Tx.MarkAbandoned.
var MetaAbandoned = []byte("abandoned")

// Formats of the file as a whole; see docs/format.md. The first commit converts an earlier one: see Rewrite.
const (
	First   = 1
	Current = 3
	// Journaled is stored in place of Current while the file needs a journal under wal.Suffix.
	// Releases that do not know that name would take an outdated journal for it, or advise giving it
	// up.
	Journaled = 4
)

// IsEarlier reports whether a commit converts a file of this format.
func IsEarlier(format int) bool { return format >= First && format < Current }

// ReservedPrefix begins the names of the buckets that are not a caller's.
const ReservedPrefix = "idem."
