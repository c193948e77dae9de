package idemkafka

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A client rejects a recreated topic until the topic is purged from it. A purge restarts the client's sequence numbers, so if it has already
// written to the new topic, the broker can mistake a record for a retry and acknowledge it with the earlier record's offset. After a purge,
// an acknowledgment therefore counts only if its offset is new.

// purges maps a destination to its latest *purge until the client closes. It is global because producers can share a client.
var purges sync.Map

type destination struct {
	client *kgo.Client
	topic  string
}

type purge struct {
	done chan struct{}
	ends atomic.Pointer[map[int32]int64]
}

func (d destination) lastPurge() *purge {
	value, _ := purges.Load(d)
	last, _ := value.(*purge)
	return last
}

// purge makes the client forget the topic, unless it has done so since last.
func (d destination) purge(last *purge) {
	next := &purge{done: make(chan struct{})}
	defer close(next.done)
	if _, found := purges.LoadOrStore(d, next); !found {
		context.AfterFunc(d.client.Context(), func() { purges.Delete(d) })
	} else if !purges.CompareAndSwap(d, last, next) {
		return
	}
	d.client.PurgeTopicsFromProducing(d.topic)
}

// endOffsets returns where each partition ended after the purge, or nothing if p is nil.
func (p *purge) endOffsets(ctx context.Context, d destination) (ends map[int32]int64, err error) {
	if p == nil {
		return ends, nil
	}
	select {
	case <-p.done:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if known := p.ends.Load(); known != nil {
		return *known, nil
	}
	listed, err := d.listEnds(ctx)
	if err == nil {
		p.ends.Store(&listed)
	}
	return listed, err
}

func (d destination) listEnds(ctx context.Context) (map[int32]int64, error) {
	metadata, err := d.metadata(ctx)
	if err != nil {
		return nil, err
	}
	list := kmsg.NewPtrListOffsetsRequest()
	list.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: d.topic}}
	for _, topic := range metadata.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return nil, err
		}
		for _, p := range topic.Partitions {
			latest := kmsg.NewListOffsetsRequestTopicPartition()
			latest.Partition, latest.Timestamp = p.Partition, -1
			list.Topics[0].Partitions = append(list.Topics[0].Partitions, latest)
		}
	}
	listed, err := list.RequestWith(ctx, d.client)
	if err != nil {
		return nil, err
	}
	ends := make(map[int32]int64)
	for _, topic := range listed.Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, err
			}
			ends[p.Partition] = p.Offset
		}
	}
	return ends, nil
}
