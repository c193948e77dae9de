package idemkafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/convention/naming"
)

// DeadLetter keeps a record that cannot be handled, for a person. The partition goes on without it when the error is nil. See DeadLetters.
type DeadLetter func(ctx context.Context, record *kgo.Record, reason error) error

// DeadLetters returns a DeadLetter that writes records to a topic, with the headers inbox.HeaderID, HeaderReason and HeaderSource besides their
// own. To have one handled after all write it with its headers to its old topic: it is the same message there, and other groups, who have
// handled it, do not do so again.
//
// A letter that is too large for the client or the topic is written without its value, and if necessary without its own key and headers. It
// then has inbox.HeaderOmitted.
func DeadLetters(client *kgo.Client, topic string) DeadLetter {
	p := &producer{client: client}
	return func(ctx context.Context, record *kgo.Record, reason error) (err error) {
		own := slices.DeleteFunc(slices.Clone(record.Headers), func(h kgo.RecordHeader) bool {
			return h.Key == inbox.HeaderID || h.Key == inbox.HeaderReason || h.Key == inbox.HeaderSource
		})
		id := []byte(idOf(record))
		added := []kgo.RecordHeader{
			{Key: inbox.HeaderID, Value: id},
			{Key: inbox.HeaderReason, Value: []byte(inbox.ReasonText(reason))},
			{Key: inbox.HeaderSource, Value: []byte(placeOf(record))},
		}
		omitted := []kgo.RecordHeader{{Key: inbox.HeaderOmitted, Value: fmt.Append(nil, len(record.Value))}}
		for _, letter := range []*kgo.Record{
			{Topic: topic, Key: record.Key, Value: record.Value, Headers: slices.Concat(own, added)},
			{Topic: topic, Key: record.Key, Value: []byte{}, Headers: slices.Concat(own, added, omitted)}, // nil would be a tombstone
			{Topic: topic, Key: id, Value: []byte{}, Headers: slices.Concat(added, omitted)},
		} {
			if err = p.produce(ctx, letter); !tooLarge(err) {
				break
			}
		}
		return err
	}
}

var errOmitted = fmt.Errorf("%w: this dead letter lacks its payload; republish the original record instead", idem.ErrInvalidInput)

// idOf returns what is the same for all deliveries of a record, and for all copies that a relay has made: the publisher's id, or else one
// derived from the record's place. The topic's own id would not do, because it appears only when brokers are upgraded to 3.1.
func idOf(record *kgo.Record) string {
	if id := cmp.Or(header(record, inbox.HeaderID), header(record, "id")); id != "" {
		return inbox.ID(id)
	}
	return naming.MessageID(inbox.ID(placeOf(record)), record.Timestamp, record.Key, record.Value)
}

func header(record *kgo.Record, name string) string {
	for _, h := range record.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

func placeOf(record *kgo.Record) string {
	return fmt.Sprintf("%s/%d/%d", record.Topic, record.Partition, record.Offset)
}
