// Package idemkafka takes events from an outbox to Kafka, and has records of Kafka handled once. The README has a program that does both, and
// says what happens when the process is killed.
package idemkafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/outbox"
)

// Publisher returns the publish function of an outbox.Relay, or of one of idempg, that has an event written to a topic. The record's key is the
// aggregate's id, so that the events of an aggregate are in one partition, in order. The headers are those of outbox.Event.MessageHeaders;
// by "id" receivers drop what is published twice, after a crash.
//
// An event that Kafka refuses is tried again and then parked. If the brokers or the topic are away events wait, in order, without being parked.
// A missing topic fails the attempt immediately, so that events for other topics do not wait for it.
//
// Kafka rejects whole batches, so each event of a rejected batch is resent alone, and only that
// answer counts. Records that the program itself produces to the topic with the same client can
// still share its batch. Resends are serial: to avoid them, set kgo.ProducerBatchMaxBytes to the
// topic's limit.
//
// The client must keep kgo.AllISRAcks, its default, and must not be transactional. Otherwise it
// reports success for records that Kafka can still lose.
func Publisher(client *kgo.Client, topic func(outbox.Event) string) func(context.Context, outbox.Event) error {
	p := &producer{client: client}
	return func(ctx context.Context, e outbox.Event) error {
		record := &kgo.Record{Topic: topic(e), Key: []byte(e.AggregateID), Value: e.Payload}
		for name, value := range e.MessageHeaders() {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
		}
		err := p.produce(ctx, record)
		if err != nil && !refused(err) {
			return outbox.Unavailable(err)
		}
		return rules.BlameEvent(err)
	}
}

// refused reports whether the same record would get the same error again, however well the brokers are.
func refused(err error) bool {
	return batchRefused(err) || errors.Is(err, kerr.InvalidTopicException)
}

// batchRefused reports whether Kafka has rejected a batch for its content.
func batchRefused(err error) bool {
	return tooLarge(err) || errors.Is(err, kerr.InvalidRecord)
}

func tooLarge(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}
