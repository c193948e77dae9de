package admin

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/outbox"
)

// outboxKeeper is a store that has outboxes and can be asked for them by this process.
type outboxKeeper interface {
	// OutboxNames returns the buckets that are outboxes.
	OutboxNames(ctx context.Context) ([]string, error)
	OpenOutbox(bucket string) (outbox.Inspector, error)
}

// relayed is an outbox that knows whether it has a relay.
type relayed interface {
	HasRelay(ctx context.Context) (bool, error)
}

// fileOutboxes are those of a file.
type fileOutboxes struct{ store *idem.BoltStore }

func (f fileOutboxes) OutboxNames(ctx context.Context) ([]string, error) {
	return outbox.Names(ctx, f.store)
}

func (f fileOutboxes) OpenOutbox(bucket string) (outbox.Inspector, error) {
	return outbox.New(f.store, outbox.WithBucket(bucket))
}

// keptOutboxes are the Outboxes of such stores. A bucket belongs to the first store that has it.
type keptOutboxes []outboxKeeper

// keepers returns the store of each bucket. A second store that fails is left to the warnings of v1/info.
func (k keptOutboxes) keepers(ctx context.Context) (map[string]outboxKeeper, error) {
	of := make(map[string]outboxKeeper)
	for i, keeper := range slices.Backward(k) {
		names, err := keeper.OutboxNames(ctx)
		if err != nil && i == 0 {
			return nil, err
		}
		for _, name := range names {
			of[name] = keeper
		}
	}
	return of, nil
}

func (k keptOutboxes) open(ctx context.Context, bucket string) (outbox.Inspector, error) {
	if bucket = bucketOf(bucket); len(k) == 1 {
		return k[0].OpenOutbox(bucket)
	}
	of, err := k.keepers(ctx)
	if err != nil {
		return nil, err
	}
	return cmp.Or(of[bucket], k[0]).OpenOutbox(bucket)
}

func bucketOf(name string) string { return cmp.Or(name, outbox.DefaultBucket) }

func (k keptOutboxes) OutboxStats(ctx context.Context, buckets ...string) ([]OutboxStats, error) {
	if len(buckets) == 0 {
		of, err := k.keepers(ctx)
		if err != nil {
			return nil, err
		}
		buckets = slices.Sorted(maps.Keys(of))
	}
	all := []OutboxStats{}
	for _, bucket := range buckets {
		o, err := k.open(ctx, bucket)
		if err != nil {
			return nil, err
		}
		s, err := o.Stats(ctx)
		if err != nil {
			return nil, err
		}
		in := newOutboxStats(bucketOf(bucket), s)
		if r, ok := o.(relayed); ok && s.Depth > 0 {
			has, err := r.HasRelay(ctx)
			in.NoRelay = !has && err == nil // the counts stand without it
		}
		all = append(all, in)
	}
	return all, nil
}

// eventsAtOnce is how many events are read at a time: the largest ones take 20 MiB then.
const eventsAtOnce = 16

func (k keptOutboxes) OutboxEvents(ctx context.Context, q OutboxQuery) (OutboxPage, error) {
	p, size, began := OutboxPage{Events: []OutboxEvent{}}, 0, time.Now()
	o, err := k.open(ctx, q.Bucket)
	if err != nil {
		return p, err
	}
	after, err := q.begin()
	if err != nil {
		return p, err
	}
	for {
		few := min(eventsAtOnce, q.Limit-len(p.Events))
		entries, err := q.read(ctx, o, after, few)
		if err != nil {
			return p, err
		}
		for i := range entries {
			p.Events = append(p.Events, newOutboxEvent(&entries[i], q.Payloads))
			if q.Payloads {
				size += len(entries[i].Event.Payload)
			}
		}
		if len(entries) < few {
			return p, nil
		}
		after = entries[few-1]
		if len(p.Events) == q.Limit || size >= pageBytes || time.Since(began) > selector.PartTime {
			p.Next = position(&after, q.Parked)
			return p, nil
		}
	}
}

// begin returns the event behind which the list begins, and sets what was left out.
func (q *OutboxQuery) begin() (after outbox.Entry, err error) {
	if q.Limit <= 0 || q.Limit > pageRecords {
		q.Limit = pageRecords
	}
	q.Parked = q.Parked || q.ID != ""
	if q.After == "" {
		after.Event.ID = q.ID // its number is less than that of any event with this id
		return after, nil
	}
	return positionOf(q.After)
}

func (q *OutboxQuery) read(ctx context.Context, o outbox.Inspector, after outbox.Entry, limit int) ([]outbox.Entry, error) {
	if !q.Parked {
		return o.List(ctx, after.Number, limit)
	}
	entries, err := o.ListParked(ctx, after, limit)
	if i := slices.IndexFunc(entries, func(e outbox.Entry) bool { return q.ID != "" && e.Event.ID != q.ID }); i >= 0 {
		entries = entries[:i]
	}
	return entries, err
}

func (k keptOutboxes) RetryEvent(ctx context.Context, bucket, id string) error {
	o, err := k.open(ctx, bucket)
	if err != nil {
		return err
	}
	return o.Retry(ctx, id)
}

func (k keptOutboxes) DropEvent(ctx context.Context, bucket, id string) error {
	o, err := k.open(ctx, bucket)
	if err != nil {
		return err
	}
	return o.Drop(ctx, id)
}

func (k keptOutboxes) DropWaitingEvent(ctx context.Context, bucket, id string, number uint64) error {
	o, err := k.open(ctx, bucket)
	if err != nil {
		return err
	}
	return o.DropWaiting(ctx, id, number)
}

// position is where a list goes on behind an event: its number, and the id of a parked one.
func position(e *outbox.Entry, parked bool) string {
	text := strconv.FormatUint(e.Number, 10)
	if parked {
		text += "." + base64.RawURLEncoding.EncodeToString([]byte(e.Event.ID))
	}
	return text
}

func positionOf(text string) (after outbox.Entry, err error) {
	number, encoded, _ := strings.Cut(text, ".")
	after.Number, err = strconv.ParseUint(number, 10, 64)
	id, wrong := base64.RawURLEncoding.DecodeString(encoded)
	if after.Event.ID = string(id); errors.Join(err, wrong) != nil {
		err = refuse(http.StatusBadRequest, "invalid_parameter", "after must be the previous page's next value or the number of a waiting event")
	}
	return after, err
}
