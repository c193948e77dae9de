package idemnats

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/nats-io/nats.go/jetstream"
)

// RememberStops returns a consumer for Consume that records in the bucket which deliveries a clean stop has cut short, so that no process counts
// them as attempts. Without it only the process that stopped knows. Consumers may share a bucket. Give it a TTL longer than any outage.
func RememberStops(consumer jetstream.Consumer, bucket jetstream.KeyValue) jetstream.Consumer {
	return remembering{consumer, bucket}
}

type remembering struct {
	jetstream.Consumer
	bucket jetstream.KeyValue
}

// stopCounts has the number of deliveries of each message that ended in a clean stop. The server cannot distinguish those from crashes.
type stopCounts struct {
	bucket jetstream.KeyValue // nil: localStops
}

// localStops outlives a run, because a stop ends the run. A stop adds at most one entry per worker.
var localStops, _ = lru.New[string, int](1 << 12) // fails only for a size below 1

func (s stopCounts) get(ctx context.Context, meta *jetstream.MsgMetadata) (int, error) {
	if meta.NumDelivered == 1 {
		return 0, nil
	}
	if s.bucket == nil {
		n, _ := localStops.Get(stopKey(meta))
		return n, nil
	}
	entry, err := s.bucket.Get(ctx, stopKey(meta))
	switch {
	case errors.Is(err, jetstream.ErrKeyNotFound):
		return 0, nil
	case err != nil:
		return 0, err
	}
	return strconv.Atoi(string(entry.Value()))
}

func (s stopCounts) set(ctx context.Context, meta *jetstream.MsgMetadata, n int) error {
	if s.bucket == nil {
		localStops.Add(stopKey(meta), n)
		return nil
	}
	_, err := s.bucket.PutString(ctx, stopKey(meta), strconv.Itoa(n))
	return err
}

// stopKey is hashed because stream and consumer names allow more characters than keys do.
func stopKey(meta *jetstream.MsgMetadata) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(deliveryOf(meta))))
}
