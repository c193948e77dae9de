package idemredis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem"
)

// connectingAtOnce bounds the connections that are being made to a server that hangs. One that is there is had in no time.
const connectingAtOnce = 8

// errNotConnected is the error of a call that ended before it had a connection.
var errNotConnected = errors.New("redis has given no connection in time")

// connection is a dedicated connection to one node, as WAIT and WATCH require. The client follows no redirects on it.
type connection struct {
	rueidis.DedicatedClient
	importing bool // the node does not own the slot yet, and serves it only after ASKING
}

// pipeline sends commands together and returns a result for each.
func (c connection) pipeline(ctx context.Context, commands ...rueidis.Completed) []rueidis.RedisResult {
	if !c.importing {
		return c.DoMulti(ctx, commands...)
	}
	var all []rueidis.Completed
	for _, command := range commands {
		all = append(all, c.B().Asking().Build(), command)
	}
	var results []rueidis.RedisResult
	for pair := range slices.Chunk(c.DoMulti(ctx, all...), 2) {
		results = append(results, pair[1])
	}
	return results
}

// onNodeOf calls use with a connection to the owner of key's slot, and again with one to the importing node if use returns ASK.
func (s *Store) onNodeOf(ctx context.Context, key string, use func(connection) error) error {
	on := func(client rueidis.Client, importing bool) error {
		one, release, err := s.dedicate(ctx, client)
		if err != nil {
			return err
		}
		defer release()
		err = use(connection{one, importing})
		if answerBegins(err, "READONLY") { // keep it out of the client's pool: see leaveDemoted
			one.Close()
		}
		return err
	}
	err := on(s.client, false)
	redirect, ok := rueidis.IsRedisErr(err)
	if !ok {
		return err
	}
	address, asked := redirect.IsAsk()
	if !asked {
		return err
	}
	if node := s.client.Nodes()[address]; node != nil {
		return on(node, true)
	}
	// The client learns of a node without slots only by following a redirect. The caller retries after ASK.
	_ = s.client.Do(ctx, s.read("EXISTS", key))
	return err
}

// dedicate returns a connection for exclusive use. The client takes a time of its own to make a new one, 5 seconds if the server
// hangs, and ctx does not end that.
func (s *Store) dedicate(ctx context.Context, client rueidis.Client) (one rueidis.DedicatedClient, release func(), err error) {
	type lent struct {
		rueidis.DedicatedClient
		release func()
	}
	made := make(chan lent)
	select {
	case s.connecting <- struct{}{}:
	case <-ctx.Done():
		return nil, nil, fmt.Errorf("%w: %w", errNotConnected, ctx.Err())
	}
	if !s.background.finish(func() {
		one, release := client.Dedicate()
		<-s.connecting
		select {
		case made <- lent{one, release}:
		case <-ctx.Done():
			release()
		}
	}) {
		<-s.connecting
		return nil, nil, idem.ErrClosed
	}
	select {
	case c := <-made:
		return c.DedicatedClient, c.release, nil
	case <-ctx.Done():
		return nil, nil, fmt.Errorf("%w: %w", errNotConnected, ctx.Err())
	}
}
