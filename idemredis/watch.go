package idemredis

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/core/watch"
	"github.com/idembolt/idem/internal/stores/remote"
)

// resubscribePause is how long a listener waits before it tries again. Meanwhile a guard looks at the key once a second.
const resubscribePause = time.Second

// listener hears of the changes in one partition from the first Watch or the first repeat of one of its keys on.
type listener struct {
	begin    sync.Once
	watchers atomic.Pointer[watch.Keys[string]]
	results  *remote.Cache[string]
}

// wakeAll wakes everybody who waits for a change in the partition: some may have been missed.
func (l *listener) wakeAll() { l.watchers.Swap(new(watch.Keys[string])).Close() }

// Watch signals the next change of key. See idem.Waiter. The first for a partition is closed once when its subscription
// has begun, since a change before that was not heard.
func (s *Store) Watch(key idem.Key) (<-chan struct{}, func()) {
	text := key.String()
	changed, stop := s.partition(text).listener.watchers.Load().Next(text)
	s.listenFor(text)
	return changed, stop
}

// listenFor sees to it that changes of the key are heard of, soon.
func (s *Store) listenFor(text string) {
	part := s.partition(text)
	part.listener.begin.Do(func() {
		s.background.start(func(ctx context.Context) { s.listen(ctx, &part.listener, part.changes) })
	})
}

// resultsOf returns the cache that has the result of the key, if any has. It is empty while nobody listens.
func (s *Store) resultsOf(text string) *remote.Cache[string] {
	return s.partition(text).listener.results
}

// listen subscribes to the channel until ctx ends, again whenever the connection breaks or the slot moves.
func (s *Store) listen(ctx context.Context, l *listener, channel string) {
	defer s.unsubscribe(channel)
	ctx = rueidis.WithOnSubscriptionHook(ctx, func(now rueidis.PubSubSubscription) {
		if !strings.HasSuffix(now.Kind, "unsubscribe") {
			l.results.Resume()
		}
		l.wakeAll()
	})
	ctx = rueidis.WithOnReceiveReturnHook(ctx, func(err error, _ rueidis.CommandClient) error {
		l.results.Suspend() // before the client subscribes again by itself
		return err
	})
	for {
		err := s.client.Receive(ctx, s.subscription(channel), func(m rueidis.PubSubMessage) {
			for text := range strings.SplitSeq(m.Message, "\n") {
				l.results.Changed(text)
				l.watchers.Load().Notify(text)
			}
		})
		if err != nil && ctx.Err() == nil {
			s.config.Logger.Debug("idemredis: polling without notifications until the server is available", "error", err)
		}
		if !retry.Sleep(ctx, resubscribePause) {
			return
		}
	}
}

// unsubscribe spares the client, which lives on, messages that nobody reads. It is no harm if it fails.
func (s *Store) unsubscribe(channel string) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	command := s.client.B().Unsubscribe().Channel(channel).Build
	if s.publish == "SPUBLISH" {
		command = s.client.B().Sunsubscribe().Channel(channel).Build
	}
	_ = s.client.Do(ctx, command()).Error()
}

func (s *Store) subscription(channel string) rueidis.Completed {
	if s.publish == "SPUBLISH" {
		return s.client.B().Ssubscribe().Channel(channel).Build()
	}
	return s.client.B().Subscribe().Channel(channel).Build()
}
