// Package rpctest holds the tests that the clients of gRPC and of Connect must pass.
package rpctest

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// Mode is how a client uses idem's interceptor.
type Mode string

// The modes. With the interceptor, a call that has a key makes two tries.
const (
	Plain     Mode = "no interceptor"
	Unkeyed   Mode = "a method without keys"
	RandomKey Mode = "a random key"
	GivenKey  Mode = "a given key"
)

// Answer is the error of a handler.
type Answer struct {
	Code      uint32
	RetryInfo bool
}

// Setup describes a server without a guard, and its client.
type Setup struct {
	Mode Mode
	// Handle is the server's handler.
	Handle func(context.Context) Answer
	// Dial opens the client's connections.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// Adapter is a protocol under test.
type Adapter struct {
	// Start starts a server, and returns a function that calls it.
	Start func(*testing.T, Setup) func(context.Context) error
	// HidesDial means that only the interceptor can distinguish a failed dial from a lost answer.
	HidesDial bool
}

const canceled, invalidArgument, deadlineExceeded, exhausted, internal, unavailable = 1, 3, 4, 8, 13, 14

type clientCase struct {
	answer                 Answer
	down, crashes, cancels bool
	releases               bool
}

var clientCases = map[string]clientCase{
	"the server is down":                   {down: true, releases: true},
	"the server charges, then is not back": {crashes: true},
	"the caller gives up":                  {cancels: true},
	"CANCELLED":                            {answer: Answer{Code: canceled}},
	"DEADLINE_EXCEEDED":                    {answer: Answer{Code: deadlineExceeded}},
	"INTERNAL":                             {answer: Answer{Code: internal}},
	"INTERNAL with RetryInfo":              {answer: Answer{Code: internal, RetryInfo: true}},
	"UNAVAILABLE":                          {answer: Answer{Code: unavailable}},
	"UNAVAILABLE with RetryInfo":           {answer: Answer{Code: unavailable, RetryInfo: true}, releases: true},
	"INVALID_ARGUMENT":                     {answer: Answer{Code: invalidArgument}, releases: true},
	"RESOURCE_EXHAUSTED":                   {answer: Answer{Code: exhausted}, releases: true},
}

// ClientErrors checks what each failure of a call does to the key of a guarded caller.
func ClientErrors(t *testing.T, a Adapter) {
	t.Helper()
	for _, mode := range []Mode{Plain, Unkeyed, RandomKey, GivenKey} {
		for name, c := range clientCases {
			if c.down && mode == Plain && a.HidesDial {
				c.releases = false
			}
			t.Run(string(mode)+"/"+name, func(t *testing.T) { c.run(t, a, mode) })
		}
	}
}

func (c clientCase) run(t *testing.T, a Adapter, mode Mode) {
	t.Helper()
	network := link{down: c.down}
	giveUp := make(chan context.CancelFunc, 2)
	var charges atomic.Int32
	call := a.Start(t, Setup{Mode: mode, Dial: network.dial, Handle: func(ctx context.Context) Answer {
		charges.Add(1)
		switch {
		case c.crashes:
			network.cut()
		case c.cancels:
			(<-giveUp)()
		default:
			return c.answer
		}
		<-ctx.Done()
		return Answer{Code: canceled}
	}})
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	defer func() { require.NoError(t, guard.Close()) }()
	var after [2]int32
	for i := range after {
		_, err := idem.Do(t.Context(), guard, idem.Key{Scope: "charge", ID: "17"}, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			giveUp <- cancel
			return 0, call(ctx)
		})
		require.Error(t, err)
		require.Equal(t, !c.releases, errors.Is(err, idem.ErrInterrupted), "%v", err)
		after[i] = charges.Load()
	}
	require.Equal(t, c.down, after[0] == 0)
	require.Equal(t, c.releases && !c.down, after[1] > after[0], "whether the retry reached the handler")
}

// link is the network between a client and its server.
type link struct {
	mu    sync.Mutex
	down  bool
	conns []net.Conn
}

func (l *link) dial(ctx context.Context, address string) (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		l.conns = append(l.conns, conn)
	}
	return conn, err
}

func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = true
	for _, conn := range l.conns {
		_ = conn.Close()
	}
}
