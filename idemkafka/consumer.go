package idemkafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/outbox"
)

// Handler handles a record. It calls inbox.Inbox.Handle, the same of idempg, or idem.Do with the id, which tells messages apart, and returns the
// error of that as it is. The id is the header "id", which Publisher and Debezium write, or derives from the record's place, timestamp and content.
// Where other writers use that header for something else, take an id of your own from the record; see inbox.ID.
type Handler func(ctx context.Context, id string, record *kgo.Record) error

// Consume has the records of a consumer group's topics handled until ctx ends, and then stops: it begins no record, lets handlers go on for the
// grace period, ends their contexts after it, commits what they have done, leaves the group and returns nil. It returns an error if it may
// not read, if the store of the handler was closed, or for a configuration that cannot be.
//
// The client's options say where the brokers are, which group and which topics: kgo.SeedBrokers, kgo.ConsumerGroup, kgo.ConsumeTopics. Commits
// and what happens in a rebalance are Consume's own. The other options are those of a relay; at most as many records are handled at a time as
// there are partitions, or workers. Records of aborted transactions are skipped unless kgo.FetchIsolationLevel specifies otherwise.
// The default of kgo.FetchMaxWait is 500 ms here, because a longer wait slows a partition that has a backlog.
//
// The records of a partition are handled one after the other. One that fails is tried again after a pause, and those behind it wait; see
// inbox.Consumer.Handle for which errors count. Other partitions go on. When a partition moves to another member of the group, that waits
// for the handler, so the grace period must be shorter than kgo.RebalanceTimeout.
func Consume(ctx context.Context, client []kgo.Opt, handle Handler, dead DeadLetter, opts ...outbox.RelayOption) error {
	if handle == nil || dead == nil {
		return fmt.Errorf("%w: a function is nil", outbox.ErrInvalidConfig)
	}
	run, err := inbox.NewConsumer(ctx, opts...)
	if err != nil {
		return err
	}
	defaults := []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(fetchMaxWait)}
	for {
		c := &consumption{Consumer: run, handle: handle, dead: dead, partitions: make(map[place]*partition), attempts: make(map[place]attempts)}
		c.client, err = kgo.NewClient(slices.Concat(defaults, client, []kgo.Opt{
			kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.KeepRetryableFetchErrors(), kgo.WithHooks(c),
			kgo.OnOffsetsFetched(c.fetched), kgo.OnPartitionsRevoked(c.revoked), kgo.OnPartitionsLost(c.lost),
		})...)
		if err != nil {
			return errors.Join(fmt.Errorf("%w: %w", outbox.ErrInvalidConfig, err), run.Close())
		}
		if c.client.OptValue(kgo.ConsumerGroup) == "" {
			run.Stop(fmt.Errorf("%w: kgo.ConsumerGroup is missing", outbox.ErrInvalidConfig))
		}
		c.poll()
		c.release(c.client, c.all(), true)
		leaveAndClose(c.client)
		if run.Pause(run.Backoff(0)) {
			continue // a client never reads a recreated topic, but a new one does
		}
		if err := run.Close(); err != nil {
			return fmt.Errorf("consume as group %q: %w", c.client.OptValue(kgo.ConsumerGroup), err)
		}
		return nil
	}
}

// leaveAndClose limits the time for leaving the group, which Close alone would retry for as long as
// any request. A member that could not leave loses its partitions when its session ends.
func leaveAndClose(client *kgo.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), commitTimeout)
	defer cancel()
	_ = client.LeaveGroupContext(ctx)
	client.Close()
}

// place is a partition of a topic.
type place struct {
	topic     string
	partition int32
}

type consumption struct {
	*inbox.Consumer
	client *kgo.Client
	handle Handler
	dead   DeadLetter

	mu         sync.Mutex // guards what follows
	partitions map[place]*partition
	attempts   map[place]attempts // of those that have no records yet
}

// OnBrokerConnect implements kgo.HookBrokerConnect. The client retries failed connections without reporting them.
func (c *consumption) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil && c.Context().Err() == nil && !errors.Is(err, context.Canceled) {
		c.Warn(c.Context(), "idemkafka: cannot reach a broker", "", fmt.Sprintf("%s, port %d: %v", broker.Host, broker.Port, err))
	}
}

// poll hands records to their partitions until the run stops or a topic is deleted.
// A rebalance waits for that, but not for the handlers: see release.
func (c *consumption) poll() {
	var deleted []string
	for c.Context().Err() == nil && len(deleted) == 0 {
		fetches := c.client.PollRecords(c.Context(), maxBatch)
		fetches.EachError(func(topic string, partition int32, err error) {
			if errors.Is(err, kerr.UnknownTopicID) && !slices.Contains(deleted, topic) {
				deleted = append(deleted, topic)
			}
			switch {
			case forbidden(err):
				c.Stop(err)
			case c.Context().Err() == nil:
				c.Warn(c.Context(), "idemkafka: cannot fetch records", fmt.Sprintf("%s/%d", topic, partition), describe(topic, err))
			}
		})
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			if len(p.Records) > 0 {
				c.give(place{p.Topic, p.Partition}, p.Records)
			}
		})
		for _, topic := range deleted { // without a commit: its offsets would skip records of a new topic with that name
			c.release(c.client, map[string][]int32{topic: c.all()[topic]}, false)
		}
		c.client.AllowRebalance()
		if fetches.Err() != nil && fetches.Empty() {
			c.Pause(100 * time.Millisecond) // the client does not back off after the errors that it reports
		}
	}
}

// describe adds the topic to an error, because the log shows only a hash of an id.
func describe(topic string, err error) string {
	if topic == "" {
		return err.Error()
	}
	return fmt.Sprintf("topic %q: %v", topic, err)
}

// forbidden reports whether an error does not pass. The client tries again after all others.
func forbidden(err error) bool {
	for _, target := range []error{
		kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.SaslAuthenticationFailed,
		kerr.InvalidGroupID, kerr.InvalidTopicException, kgo.ErrClientClosed,
	} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

func (c *consumption) give(at place, records []*kgo.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.partitions[at]
	if p == nil {
		p = c.newPartition(at, records[0].Offset)
		c.partitions[at] = p
	}
	p.batches <- records // there is room: it is paused before there is none
	if len(p.batches) == cap(p.batches) {
		p.paused = true
		c.client.PauseFetchPartitions(p.asMap())
	}
}

func (c *consumption) revoked(_ context.Context, client *kgo.Client, partitions map[string][]int32) {
	c.release(client, partitions, true)
}

func (c *consumption) lost(_ context.Context, client *kgo.Client, partitions map[string][]int32) {
	c.release(client, partitions, false)
}

func (c *consumption) all() map[string][]int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	partitions := make(map[string][]int32)
	for at := range c.partitions {
		partitions[at.topic] = append(partitions[at.topic], at.partition)
	}
	return partitions
}

// release ends the work on partitions, waits for their handlers, and commits what they have done if the partitions are still ours.
func (c *consumption) release(client *kgo.Client, partitions map[string][]int32, ours bool) {
	var released []*partition
	c.mu.Lock()
	for topic, numbers := range partitions {
		for _, number := range numbers {
			at := place{topic, number}
			if p := c.partitions[at]; p != nil {
				p.stop()
				released = append(released, p)
			}
			delete(c.partitions, at)
			delete(c.attempts, at)
		}
	}
	c.mu.Unlock()
	offsets := make(map[string]map[int32]kgo.EpochOffset)
	notes := make(map[place]string)
	for _, p := range released {
		<-p.ended
		if p.paused {
			client.ResumeFetchPartitions(p.asMap()) // it may come back
		}
		if offsets[p.at.topic] == nil {
			offsets[p.at.topic] = make(map[int32]kgo.EpochOffset)
		}
		offsets[p.at.topic][p.at.partition] = p.next
		notes[p.at] = p.lastNote()
	}
	if ours {
		commit(client, offsets, notes)
	}
}
