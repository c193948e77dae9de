package repair

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/outbox"
)

const (
	// eventPage is how many events are read at a time. Each can have a payload of a MiB.
	eventPage = 64
	// namedEvents is how many events of an outbox the text names. JSON has all of them.
	namedEvents = 5
)

// discarded is what the old store has apart from records, and the snapshot lacks.
type discarded struct {
	Events     []discardedEvent `json:"events"` // grouped by bucket
	Buckets    []string         `json:"buckets"`
	Incomplete bool             `json:"incomplete"` // a part of the old store is unreadable
}

type discardedEvent struct {
	Bucket string `json:"bucket"`
	ID     string `json:"id"`
	Parked bool   `json:"parked"`
}

// nothingDiscarded has lists that are not null in JSON.
func nothingDiscarded() discarded { return discarded{Events: []discardedEvent{}, Buckets: []string{}} }

// findDiscarded compares the old store with the snapshot. Corruption only makes the result
// incomplete, because it is a reason to restore.
func findDiscarded(ctx context.Context, a *app.App, r backup.Restore) (discarded, error) {
	d, config := nothingDiscarded(), a.BoltConfig()
	config.ReadOnly = true
	snapshot, err := idem.OpenBoltStore(ctx, r.From, config)
	if err != nil {
		return d, app.AboutFile(r.From, err)
	}
	defer func() { _ = snapshot.Close() }() // it has only read
	old, err := idem.OpenBoltStore(ctx, r.To, config)
	if isLocked(err) {
		return d, err
	}
	if d.note(err); err == nil {
		defer func() { _ = old.Close() }() // it has only read
		d.compare(ctx, old, snapshot)
	}
	return d, context.Cause(ctx)
}

// note marks the result as incomplete unless err is nil.
func (d *discarded) note(err error) { d.Incomplete = d.Incomplete || err != nil }

func (d *discarded) compare(ctx context.Context, old, snapshot *idem.BoltStore) {
	outboxes, err := outbox.Names(ctx, old)
	d.note(err)
	ofOutboxes := []string{outbox.DefaultBucket + ".relay"} // a relay writes it before there is an event
	for _, name := range outboxes {
		d.compareOutbox(ctx, old, snapshot, name)
		ofOutboxes = append(ofOutboxes, name, name+".attempts", name+".parked", name+".relay")
	}
	buckets, err := old.Buckets(ctx)
	d.note(err)
	for _, name := range buckets {
		if slices.Contains(ofOutboxes, name) {
			continue
		}
		now, err := bucketDigest(ctx, old, name)
		d.note(err)
		then, thenErr := bucketDigest(ctx, snapshot, name)
		if d.note(thenErr); err == nil && thenErr == nil && now != then {
			d.Buckets = append(d.Buckets, name)
		}
	}
}

// compareOutbox identifies an event by its ID and its time. Its number changes with a retry, and is
// issued again after an earlier restore.
func (d *discarded) compareOutbox(ctx context.Context, old, snapshot *idem.BoltStore, bucket string) {
	type identity struct {
		id      string
		created int64
	}
	identify := func(e *outbox.Entry) identity { return identity{e.Event.ID, e.Event.CreatedAt.UnixMicro()} }
	kept := make(map[identity]int)
	d.note(eachUnpublished(ctx, snapshot, bucket, func(e *outbox.Entry) { kept[identify(e)]++ }))
	d.note(eachUnpublished(ctx, old, bucket, func(e *outbox.Entry) {
		switch {
		case e.Err != nil:
			d.note(e.Err)
		case kept[identify(e)] > 0:
			kept[identify(e)]--
		default:
			d.Events = append(d.Events, discardedEvent{Bucket: bucket, ID: e.Event.ID, Parked: !e.ParkedAt.IsZero()})
		}
	}))
}

// eachUnpublished visits the waiting events of an outbox, and then the parked ones.
func eachUnpublished(ctx context.Context, s *idem.BoltStore, bucket string, visit func(*outbox.Entry)) error {
	o, err := outbox.New(s, outbox.WithBucket(bucket))
	if err != nil {
		return err
	}
	waiting := func(ctx context.Context, after outbox.Entry, limit int) ([]outbox.Entry, error) {
		return o.List(ctx, after.Number, limit)
	}
	for _, list := range []func(context.Context, outbox.Entry, int) ([]outbox.Entry, error){waiting, o.ListParked} {
		for last, more := (outbox.Entry{}), true; more; {
			page, err := list(ctx, last, eventPage)
			if err != nil {
				return err
			}
			for _, last = range page {
				visit(&last)
			}
			more = len(page) == eventPage
		}
	}
	return nil
}

// bucketDigest is the same for a missing bucket as for an empty one.
func bucketDigest(ctx context.Context, s *idem.BoltStore, bucket string) (digest [sha256.Size]byte, err error) {
	err = s.View(ctx, func(tx *idem.Tx) error {
		sum := sha256.New()
		for p, err := range tx.Bucket(bucket).Range(nil, nil) {
			if err != nil {
				return err
			}
			for _, part := range [][]byte{p.Key, p.Value} {
				sum.Write(binary.AppendUvarint(nil, uint64(len(part))))
				sum.Write(part)
			}
		}
		sum.Sum(digest[:0])
		return nil
	})
	return digest, err
}

func (p *page) discarded(d *discarded, dryRun bool) {
	verb := "Discarded"
	if dryRun {
		verb = "Would discard"
	}
	var outboxes []string
	ids := make(map[string][]string)
	for _, e := range d.Events {
		outboxes = slices.Compact(append(outboxes, e.Bucket))
		ids[e.Bucket] = append(ids[e.Bucket], e.ID)
	}
	for _, name := range outboxes {
		p.Line("%s %s of outbox %q: %s.", verb, human.Plural(len(ids[name]), "unpublished event"), name, nameEvents(ids[name]))
	}
	for _, name := range d.Buckets {
		p.Line("%s the changes to bucket %q since the snapshot.", verb, name)
	}
	if d.Incomplete {
		p.Line("%s any later outbox events and changes to buckets in the part of the old store that cannot be read.", verb)
	}
}

func nameEvents(ids []string) string {
	var named []string
	for _, id := range ids[:min(len(ids), namedEvents)] {
		named = append(named, strconv.Quote(id))
	}
	text := strings.Join(named, ", ")
	if more := len(ids) - len(named); more > 0 {
		text += " and " + human.Count(more) + " more"
	}
	return text
}
