package transfer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/core/retry"
)

// entriesAtOnce bounds the bucket keys of one commit.
const entriesAtOnce = 8192

// importBytes bounds their size.
const importBytes = 8 << 20

// bucketImport imports the buckets of an export.
//
// Keys that the application chose are merged one by one. A queue, which is a bucket written by Append together with the companion
// buckets of an outbox, cannot be merged: the same number means different things in two stores, and an absent entry may have been
// consumed. It is written only while its sequence here is zero. The last commit sets the sequences, so a stopped import resumes and
// a finished one never delivers an event again.
type bucketImport struct {
	*loader
	queues    map[string]*queue
	unwritten tally // the keys of closed queues
}

type queue struct {
	closed  string // why it cannot be written, or ""
	omitted bool   // the store lacks some of its entries or numbers
}

// planBuckets predicts the fates of the bucket keys.
func (l *loader) planBuckets(ctx context.Context, predicted *tally) (*bucketImport, error) {
	b, c := &bucketImport{loader: l, queues: make(map[string]*queue)}, &l.src.contents
	if len(c.Sequences) == 0 {
		return b, nil
	}
	if !l.has.File {
		return nil, app.Fail(app.ExitFailure, "a file store, or --records-only",
			"this store cannot take the export's outbox events and application buckets: nothing was imported")
	}
	l.plan.Buckets.Total, predicted.Total = c.Entries, c.Entries
	if err := b.findQueues(ctx); err != nil {
		return nil, err
	}
	err := b.merge(ctx, transfer.Batch{DryRun: true}, func(*transfer.Entry) bool { return true }, func(e *transfer.Entry, found transfer.Found) {
		f := b.fateOf(e, found)
		predicted.add(f, entryName(e))
		if q := b.queueOf(e.Bucket); !q.writable() { // write does not visit it
			q.omitted = q.omitted || f == fateSkipped
			b.unwritten.add(f, entryName(e))
		}
	})
	if rejected, ok := errors.AsType[*admin.Error](err); ok && rejected.Code == "socket_only" {
		return nil, app.Fail(app.ExitFailure, "--db PATH on the service's host, or --records-only", "%w: nothing was imported", err)
	}
	for _, name := range slices.Sorted(maps.Keys(b.queues)) {
		if q := b.queues[name]; q.omitted {
			l.Warn("bucket %q cannot be imported: %s", name, q.closed)
		}
	}
	return b, err
}

func (b *bucketImport) findQueues(ctx context.Context) error {
	here := make(map[string]uint64)
	for _, bucket := range b.has.Buckets {
		if here[string(bucket.Name)] = bucket.Sequence; bucket.Sequence > 0 {
			b.queues[string(bucket.Name)] = &queue{closed: "this store has already issued sequence numbers in it"}
		}
	}
	for _, bucket := range b.src.contents.Sequences {
		name := string(bucket.Name)
		if bucket.Sequence == 0 {
			continue
		}
		if b.queues[name] == nil {
			b.queues[name] = &queue{}
		}
		q := b.queues[name]
		if _, relayed := here[name+".relay"]; relayed && q.writable() { // a relay would overwrite the imported counts with its own
			found, err := b.send(ctx, transfer.Batch{DryRun: true, Entries: []transfer.Entry{{Bucket: []byte(name + ".relay"), Key: []byte("run")}}})
			if err != nil {
				return err
			}
			if found[0] != transfer.Absent {
				q.closed = "its relay is running, or was not stopped cleanly"
			}
		}
		q.omitted = !q.writable() && here[name] < bucket.Sequence
	}
	return nil
}

// queueOf returns nil for a bucket that belongs to no queue.
func (b *bucketImport) queueOf(bucket []byte) *queue {
	for _, suffix := range []string{"", ".attempts", ".parked", ".relay"} {
		if q := b.queues[strings.TrimSuffix(string(bucket), suffix)]; q != nil {
			return q
		}
	}
	return nil
}

func (q *queue) writable() bool { return q == nil || q.closed == "" }

// isRelayState reports whether an entry is a relay's bookkeeping, which follows its queue and never conflicts.
func (b *bucketImport) isRelayState(e *transfer.Entry) bool {
	if b.queueOf(e.Bucket) == nil && !bytes.Contains(e.Value, []byte(`"idem.crc"`)) {
		return false // the application's, under a similar name
	}
	return naming.IsRelayState(string(e.Bucket), e.Key)
}

func entryName(e *transfer.Entry) func() string {
	return func() string { return fmt.Sprintf("%.100q in bucket %.100q", e.Key, e.Bucket) }
}

func (b *bucketImport) fateOf(e *transfer.Entry, found transfer.Found) fate {
	writable := b.queueOf(e.Bucket).writable()
	switch {
	case found == transfer.Same:
		return fatePresent
	case writable && found == transfer.Absent:
		return fateAdded
	case writable && e.Replace:
		return fateReplaced
	case b.isRelayState(e):
		return fatePresent
	}
	return fateSkipped
}

func (b *bucketImport) write(ctx context.Context) error {
	if len(b.src.contents.Sequences) == 0 {
		return nil
	}
	var last transfer.Batch
	for _, bucket := range b.src.contents.Sequences {
		if !b.queueOf(bucket.Name).writable() {
			continue
		}
		if last.Buckets = append(last.Buckets, bucket); bucket.Sequence > 0 {
			last.Unused = append(last.Unused, bucket.Name)
		}
	}
	b.unwritten.Total = b.plan.Buckets.Total
	b.plan.Buckets = b.unwritten
	return b.merge(ctx, last, func(e *transfer.Entry) bool { return b.queueOf(e.Bucket).writable() },
		func(e *transfer.Entry, found transfer.Found) { b.plan.Buckets.add(b.fateOf(e, found), entryName(e)) })
}

// merge sends the selected entries in batches, and ends with last.
func (b *bucketImport) merge(ctx context.Context, last transfer.Batch, selects func(*transfer.Entry) bool, count func(*transfer.Entry, transfer.Found)) error {
	flush := func(batch transfer.Batch) error {
		found, err := b.send(ctx, batch)
		if err != nil {
			return err
		}
		for i := range found {
			count(&batch.Entries[i], found[i])
		}
		return nil
	}
	next, size := transfer.Batch{DryRun: last.DryRun, Unused: last.Unused}, 0
	err := b.src.entries(func(e transfer.Entry) error {
		if !selects(&e) {
			return nil
		}
		if e.Replace = b.replaces(); b.isRelayState(&e) { // with the sequence: a stopped import must not look like a running relay
			e.Replace = b.queueOf(e.Bucket) != nil
			last.Entries = append(last.Entries, e)
			return nil
		}
		n := len(e.Bucket) + len(e.Key) + len(e.Value)
		if len(next.Entries) == entriesAtOnce || size+n > importBytes {
			if err := flush(next); err != nil {
				return err
			}
			next.Entries, size = nil, 0
			retry.Sleep(ctx, app.YieldTime)
		}
		next.Entries, size = append(next.Entries, e), size+n
		return nil
	})
	if err != nil {
		return err
	}
	last.Entries = slices.Concat(next.Entries, last.Entries)
	return flush(last)
}

func (b *bucketImport) send(ctx context.Context, batch transfer.Batch) (found []transfer.Found, err error) {
	if b.absent {
		return slices.Repeat([]transfer.Found{transfer.Absent}, len(batch.Entries)), nil
	}
	err = b.Use(ctx, app.Write, func(s app.Store) (err error) {
		found, err = admin.Internal.Transfer(s).Merge(ctx, batch)
		return err
	})
	return found, err
}
