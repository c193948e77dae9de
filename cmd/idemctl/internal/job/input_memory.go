package job

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/result"
)

// stamp identifies a state of a file by its size, times, inode and path. The zero stamp means that
// only the content can tell.
type stamp struct {
	text string
	size int64
}

// memoTagBytes is the length of the tag by which a stamp finds its memo.
const memoTagBytes = 16

// InputMemory has the hashes of the --input files that a record remembers.
//
// A memo is a tag and a masked hash. Both derive from the stamp and the store's secret, so that a
// small file cannot be guessed from its memo any more than from a fingerprint. A memo holds
// whatever becomes of the record's fingerprint.
type InputMemory struct {
	secret []byte
	memos  [][]byte
}

// RecallInputs returns the memory in rec, which may be the zero record.
func RecallInputs(secret []byte, rec *idem.Record) InputMemory {
	res, _ := result.OfCommand(rec)
	return InputMemory{secret: secret, memos: res.Inputs}
}

// Knows reports whether Read would leave the file at path unread.
func (m InputMemory) Knows(path string) bool { return m.sumOf(stampOf(path, time.Now())) != nil }

// Read hashes one --input, unless it is a file whose hash is remembered.
func (m InputMemory) Read(a *app.App, path string) (Input, error) {
	in := Input{Path: path, stamp: stampOf(path, time.Now())} // first, so that any later write outdates it
	in.summed, _ = os.Stat(path)                              // reading reports the error
	if in.sum = m.sumOf(in.stamp); in.sum != nil {
		return in, nil
	}
	sum, size, err := inputSum(a, path)
	if err != nil {
		return Input{}, fmt.Errorf("input: %w", err)
	}
	if size != in.stamp.size || size == 0 { // as in /proc and /sys, whose times say nothing
		in.stamp = stamp{}
	}
	in.sum, in.Learned = sum, in.stamp != stamp{}
	return in, nil
}

// Complete reads the inputs that PrepareInputs has left.
func (m InputMemory) Complete(a *app.App, inputs []Input) (err error) {
	for i, in := range inputs {
		if in.sum != nil {
			continue
		}
		if inputs[i], err = m.Read(a, in.Path); err != nil {
			return err
		}
	}
	return nil
}

// sumOf returns the remembered hash of a file, or nil.
func (m InputMemory) sumOf(s stamp) []byte {
	if s == (stamp{}) || len(m.memos) == 0 {
		return nil
	}
	tag, mask := memoKeys(m.secret, s)
	for _, memo := range m.memos {
		if masked, ok := bytes.CutPrefix(memo, tag); ok && len(masked) == sha256.Size {
			subtle.XORBytes(mask, mask, masked)
			return mask
		}
	}
	return nil
}

// memosOf returns what a record should remember of the inputs.
func memosOf(secret []byte, inputs []Input) (memos [][]byte) {
	for _, in := range inputs {
		if in.stamp != (stamp{}) {
			tag, mask := memoKeys(secret, in.stamp)
			subtle.XORBytes(mask, mask, in.sum)
			memos = append(memos, slices.Concat(tag, mask))
		}
	}
	return memos
}

func memoKeys(secret []byte, s stamp) (tag, mask []byte) {
	mac := hmac.New(sha512.New, secret)
	_, _ = mac.Write([]byte("idemctl input " + s.text)) // a hash never fails
	keys := mac.Sum(nil)
	return keys[:memoTagBytes], keys[memoTagBytes : memoTagBytes+sha256.Size]
}

// AmendFunc is idem.Internal.Amend or Flags.Amend.
type AmendFunc func(context.Context, idem.Store, idem.Record, func(*idem.Record) bool) (idem.Record, error)

// RememberInputs adds what a call has learned about its inputs to the finished record that has
// answered it. A failure costs only that the next call reads them again, so it is not reported.
func RememberInputs(ctx context.Context, store *app.Handle, rec idem.Record, inputs []Input, amend AmendFunc) {
	if !slices.ContainsFunc(inputs, func(in Input) bool { return in.Learned }) {
		return
	}
	_, _ = amend(ctx, store, rec, func(next *idem.Record) bool {
		res, ok := result.OfCommand(next)
		if !ok || !Finished(next) {
			return false
		}
		res.Inputs = memosOf(store.Secret(), inputs)
		value, err := json.Marshal(res)
		next.Value = value
		return err == nil
	})
}
