package idemkafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadata asks a broker about the topic. Like the client's own request, it creates the topic if the client and the broker allow that.
func (d destination) metadata(ctx context.Context) (*kmsg.MetadataResponse, error) {
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &d.topic}}}
	request.AllowAutoTopicCreation, _ = d.client.OptValue(kgo.AllowAutoTopicCreation).(bool)
	return request.RequestWith(ctx, d.client)
}

// checkTopic returns an error if a broker reports that the topic is missing or inaccessible. That takes one round trip, whereas the client
// holds a record, and with it a worker of the relay, through several metadata refreshes.
//
// An invalid name and a broker that does not answer are left to the write, so the check never counts towards parking an event.
func (d destination) checkTopic(ctx context.Context) error {
	if d.topic == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pingAfter)
	defer cancel()
	if metadata, err := d.metadata(ctx); err == nil {
		for _, topic := range metadata.Topics {
			if err := kerr.ErrorForCode(topic.ErrorCode); err != nil && !refused(err) {
				return err
			}
		}
	}
	return nil
}
