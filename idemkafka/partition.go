package idemkafka

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/idembolt/idem/inbox"
)

const (
	maxBatch   = 500 // records between two commits
	maxWaiting = 4   // batches of a partition that has fallen behind

	// fetchMaxWait replaces the client's default of 5 seconds. While a partition is paused, the broker holds the fetch for its idle
	// partitions this long, and resuming does not interrupt that fetch. A backlog therefore advances by only a few batches per wait.
	fetchMaxWait = 500 * time.Millisecond
)

// partition handles the records of a partition in their order, in a goroutine that ends when it is stopped.
type partition struct {
	*consumption
	at      place
	run     *inbox.Consumer
	stop    context.CancelFunc
	ended   chan struct{}
	batches chan []*kgo.Record
	paused  bool // guarded by mu: no more are fetched

	next     kgo.EpochOffset // that was not handled
	attempts attempts
}

// newPartition is called with mu held.
func (c *consumption) newPartition(at place, first int64) *partition {
	ctx, stop := context.WithCancel(c.Context())
	p := &partition{
		consumption: c, at: at, run: c.Fork(ctx), stop: stop, ended: make(chan struct{}),
		batches: make(chan []*kgo.Record, maxWaiting), attempts: c.attempts[at],
		next: kgo.EpochOffset{Epoch: -1, Offset: first},
	}
	delete(c.attempts, at)
	go p.work()
	return p
}

func (p *partition) asMap() map[string][]int32 {
	return map[string][]int32{p.at.topic: {p.at.partition}}
}

func (p *partition) work() {
	defer close(p.ended)
	defer func() {
		if err := p.run.Close(); err != nil {
			p.Stop(err)
		}
	}()
	if p.attempts.left == 0 {
		p.commit(running)
	}
	for {
		select {
		case batch := <-p.batches:
			p.resume()
			if !p.handleAll(batch) || p.run.Context().Err() != nil { // release decides whether to commit
				return
			}
			p.commit(running)
		case <-p.run.Context().Done():
			return
		}
	}
}

// resume has more records fetched before those that are here come to an end: that may take as long as kgo.FetchMaxWait.
func (p *partition) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.paused && len(p.batches) <= maxWaiting/2 {
		p.paused = false
		p.client.ResumeFetchPartitions(p.asMap())
	}
}

// handleAll returns false if the run has to stop.
func (p *partition) handleAll(batch []*kgo.Record) bool {
	for _, record := range batch {
		if p.run.Context().Err() != nil {
			return false
		}
		id, delivered := idOf(record), *record // the handler may replace the fields from which the id derives
		verdict := p.run.Handle(inbox.Message{
			ID:            id,
			Crashes:       p.attempts.at(record.Offset),
			RecordCrashes: p.recorder(record),
			Handle: func(ctx context.Context) error {
				if header(record, inbox.HeaderOmitted) != "" {
					return errOmitted
				}
				return p.consumption.handle(ctx, id, record)
			},
			DeadLetter: func(ctx context.Context, reason error) error { return p.dead(ctx, &delivered, reason) },
			InPlace:    true,
		})
		if verdict.Again {
			return false
		}
		p.next = kgo.EpochOffset{Epoch: record.LeaderEpoch, Offset: record.Offset + 1}
	}
	return true
}
