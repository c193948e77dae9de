package faults

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// site is a server behind a TCP relay that injects one fault.
type site struct {
	t      *testing.T
	fault  fault
	front  *port // of the relay
	dead   *port // never accepts
	server net.Addr
	http1  bool // whether the client must decline HTTP/2

	broken     atomic.Bool // whether the fault is in force
	lostAnswer atomic.Bool // only one answer is lost, so that a client's own retry would be counted
	down       atomic.Bool // whether the server has died, and refuses connections
	charges    atomic.Int32
	effects    func() int // reads charges, unless the server counts elsewhere

	caller context.Context // of the call that meets the fault
	giveUp func()          // ends caller
}

func newSite(t *testing.T, f fault) *site {
	s := &site{t: t, fault: f, front: newPort(t), dead: newPort(t)}
	s.effects = func() int { return int(s.charges.Load()) }
	s.caller, s.giveUp = callerContext(f)
	t.Cleanup(s.giveUp)
	if f.timeout {
		s.dead.ignoreDials(t)
	}
	return s
}

// relayTo puts the relay in front of a server.
func (s *site) relayTo(server net.Addr) {
	s.server = server
	switch {
	case s.fault.phase != dialing:
		serve(s.t, s.front.listen(s.t), s.relay)
	case s.fault.timeout:
		s.front.ignoreDials(s.t)
	}
}

func (s *site) repair() {
	s.broken.Store(false)
	s.down.Store(false)
	if s.fault.phase == dialing {
		serve(s.t, s.front.listen(s.t), s.relay)
	}
}

func (s *site) brokenAt(p phase) bool { return s.broken.Load() && s.fault.phase == p }

// dial has a timeout only while it cannot succeed, so that a busy machine changes no result.
func (s *site) dial(ctx context.Context, network, address string) (net.Conn, error) {
	var dialer net.Dialer
	switch {
	case s.down.Load() && address == s.front.address:
		address = s.dead.address // a socket that stops listening would give up its port
	case s.hangs(address) && s.fault.impatient:
		s.giveUp()
		<-s.t.Context().Done()
		return nil, net.ErrClosed
	case s.hangs(address):
		dialer.Timeout = 20 * time.Millisecond
	}
	return dialer.DialContext(ctx, network, address)
}

// hangs reports whether dials to address are ignored.
func (s *site) hangs(address string) bool {
	return s.fault.timeout && (address == s.dead.address || address == s.front.address && s.brokenAt(dialing))
}

func (s *site) relay(client net.Conn) {
	server, err := net.Dial(s.server.Network(), s.server.String())
	if err != nil {
		s.t.Errorf("connect the relay to its server: %v", err)
		return
	}
	splice(client, server, func(to, from net.Conn) {
		buffer := make([]byte, 32<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			if s.loses(from == server) {
				s.strike(client.(*net.TCPConn), buffer[:n])
				return
			}
			if _, err := to.Write(buffer[:n]); err != nil {
				return
			}
		}
	})
}

// loses decides whether the fault strikes the bytes that the relay has just read.
func (s *site) loses(fromServer bool) bool {
	if fromServer && s.brokenAt(answering) && s.effects() > 0 {
		return s.lostAnswer.CompareAndSwap(false, true)
	}
	return s.brokenAt(firstBytes)
}

// strike does what precedes the closing of the client's connection.
func (s *site) strike(client *net.TCPConn, lost []byte) {
	switch {
	case s.fault.stalls():
		s.giveUp()
		<-s.t.Context().Done()
	case s.fault.reset:
		_ = client.SetLinger(0)
	default:
		_, _ = client.Write(append(lost[:s.fault.keep], s.fault.garbage...))
	}
}
