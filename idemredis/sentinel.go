package idemredis

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem/internal/core/retry"
)

const (
	// watchSentinelEvery is how soon a failover is noticed.
	watchSentinelEvery = 500 * time.Millisecond
	// shunTime is how long no connection is made to a replaced primary. By then the client has asked for the new one.
	shunTime = askSentinelEvery + time.Second
)

var errReplaced = errors.New("the primary has been replaced")

// follower is a Sentinel client that breaks its connections when the primary is replaced. rueidis alone handles no announcement while it
// waits for a silent server's answer to ROLE, and lets calls on dedicated connections wait for their deadlines.
type follower struct {
	rueidis.Client
	options  rueidis.ClientOption // of the application
	life     context.Context
	stop     context.CancelFunc
	watching sync.WaitGroup

	mu       sync.Mutex
	links    map[string]link // by address
	shunned  string
	shunEnds time.Time
}

// link is the lifetime of the connections to one address.
type link struct {
	over context.Context
	cut  context.CancelFunc
}

func newFollower(options rueidis.ClientOption) (_ rueidis.Client, err error) {
	f := &follower{options: options, links: make(map[string]link)}
	f.life, f.stop = context.WithCancel(context.Background())
	options.DialCtxFn = func(ctx context.Context, address string, dialer *net.Dialer, config *tls.Config) (net.Conn, error) {
		return f.dial(ctx, f.linkTo(address), address, dialer, config)
	}
	if f.Client, err = rueidis.NewClient(options); err != nil {
		f.stop()
		return nil, err
	}
	for _, address := range options.InitAddress {
		f.watching.Go(func() { f.watch(address) })
	}
	return f, nil
}

// Close implements rueidis.Client.
func (f *follower) Close() {
	f.Client.Close()
	f.stop()
	f.watching.Wait()
}

// connectSentinel returns a client of one Sentinel, or nil if Close comes first.
func (f *follower) connectSentinel(address string) rueidis.Client {
	own := f.options.Sentinel
	options := rueidis.ClientOption{
		InitAddress: []string{address}, ForceSingleClient: true, DisableCache: true, DisableRetry: true, AlwaysRESP2: f.options.AlwaysRESP2,
		Username: own.Username, Password: own.Password, AuthCredentialsFn: f.options.AuthCredentialsFn,
		ClientName: own.ClientName, Dialer: own.Dialer, TLSConfig: own.TLSConfig,
		PipelineMultiplex: -1, RingScaleEachConn: 2, ReadBufferEachConn: 4 << 10, WriteBufferEachConn: 4 << 10,
		DialCtxFn: func(ctx context.Context, address string, dialer *net.Dialer, config *tls.Config) (net.Conn, error) {
			return f.dial(ctx, f.life, address, dialer, config)
		},
	}
	for more := true; more; more = retry.Sleep(f.life, watchSentinelEvery) {
		if sentinel, err := rueidis.NewClient(options); err == nil {
			return sentinel
		}
	}
	return nil
}

// watch asks one Sentinel for the primary until Close. Only a change of its answer counts, because Sentinels may disagree.
func (f *follower) watch(address string) {
	sentinel := f.connectSentinel(address)
	if sentinel == nil {
		return
	}
	defer sentinel.Close()
	for last, more := "", true; more; more = retry.Sleep(f.life, watchSentinelEvery) {
		answer, err := sentinel.Do(f.life, sentinel.B().SentinelGetMasterAddrByName().Master(f.options.Sentinel.MasterSet).Build()).AsStrSlice()
		if err != nil || len(answer) != 2 {
			continue
		}
		primary := net.JoinHostPort(answer[0], answer[1])
		if last != "" && last != primary {
			f.leave(last, primary)
		}
		last = primary
	}
}

// leave breaks every connection except those to the new primary. That includes the client's Sentinel, which may have gone silent
// together with the old primary, and whose loss makes the client ask for the primary again.
func (f *follower) leave(old, primary string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.shunned, f.shunEnds = old, time.Now().Add(shunTime)
	for address, l := range f.links {
		if address != primary {
			l.cut()
			delete(f.links, address)
		}
	}
}

// linkTo returns the context that ends a new connection to an address.
func (f *follower) linkTo(address string) context.Context {
	f.mu.Lock()
	defer f.mu.Unlock()
	l, known := f.links[address]
	if !known {
		l.over, l.cut = context.WithCancel(f.life)
	}
	if address == f.shunned && time.Now().Before(f.shunEnds) {
		l.cut()
	} else {
		f.links[address] = l
	}
	return l.over
}

// dial connects as the application's options specify. The attempt and the connection end with over.
func (f *follower) dial(ctx, over context.Context, address string, dialer *net.Dialer, config *tls.Config) (conn net.Conn, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(over, cancel)()
	switch older := f.options.DialFn; { //nolint:staticcheck // an application may still set it
	case over.Err() != nil:
		err = over.Err()
	case f.options.DialCtxFn != nil:
		conn, err = f.options.DialCtxFn(ctx, address, dialer, config)
	case older != nil:
		conn, err = older(address, dialer, config)
	case config != nil:
		conn, err = (&tls.Dialer{NetDialer: dialer, Config: config}).DialContext(ctx, "tcp", address)
	default:
		conn, err = dialer.DialContext(ctx, "tcp", address)
	}
	if err != nil && over.Err() != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errReplaced}
	} else if err != nil {
		return nil, err
	}
	socket := conn
	return linkedConn{socket, context.AfterFunc(over, func() { _ = socket.Close() })}, nil // its user gets the error
}

// linkedConn is a connection that its link closes.
type linkedConn struct {
	net.Conn
	unlink func() bool
}

// Close implements net.Conn.
func (c linkedConn) Close() error {
	c.unlink()
	return c.Conn.Close()
}
