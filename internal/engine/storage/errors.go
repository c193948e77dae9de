// Package storage holds the errors that every layer of a store on disk shares, from the
// file up to package idem, which exports them under the same names.
package storage

import "errors"

// What a key holds.
var (
	// ErrNotFound: there is nothing under the key, or it has expired.
	ErrNotFound = errors.New("no record")
	// ErrConflict: the condition of a write does not hold. Nothing was written.
	ErrConflict = errors.New("record was changed by another attempt")
)

// What a store can do now.
var (
	// ErrFull: a limit is reached or the disk is full. Nothing was written.
	ErrFull = errors.New("store is full")
	// ErrClosed: the store was closed.
	ErrClosed = errors.New("store is closed")
	// ErrReadOnly: the store is open for reading.
	ErrReadOnly = errors.New("store is open for reading only")
	// ErrBusy: others are in the way. Nothing is wrong, and later it may go.
	ErrBusy = errors.New("the store is in use")
	// ErrTxEnded: the function of the transaction has returned.
	ErrTxEnded = errors.New("transaction has ended")
	// ErrInvalidInput: what was given breaks a limit. Nothing was written.
	ErrInvalidInput = errors.New("invalid input")
)

// What is at a path.
var (
	// ErrCorrupt: bytes that were stored are damaged. It never means "absent".
	ErrCorrupt = errors.New("stored data is damaged")
	// ErrFormat: a later build has written it.
	ErrFormat = errors.New("unknown format")
	// ErrJournal: the write-ahead log beside the file is missing, or does not continue it.
	ErrJournal = errors.New("the journal does not match the file")
	// ErrAbsent means that a store which the program has used is not there. Nothing was written, and the store may return.
	ErrAbsent = errors.New("the store is gone")
	// ErrNotIdem: it is something else than a store.
	ErrNotIdem = errors.New("not an idem store")
	// ErrInsecure: other users can read or write the file.
	ErrInsecure = errors.New("file is accessible to other users")
)

// Errors that package retry classifies. Package idem exports and documents them.
var (
	ErrLocked        = errors.New("file is locked")
	ErrUnavailable   = errors.New("store cannot be reached")
	ErrPoisoned      = errors.New("store is poisoned")
	ErrInvalidRecord = errors.New("invalid record")
	ErrInvalidKey    = errors.New("invalid key")
	ErrElsewhere     = errors.New("records of this store are in another one")
)
