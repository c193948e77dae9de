package idempg_test

import (
	"bytes"
	"net"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// proxy stands between a pool and the server, and cuts a connection when it is told to.
type proxy struct {
	dir    string
	target string

	mu    sync.Mutex
	cut   []byte        // what the client sends last
	after bool          // whether the server still gets it, and answers to nobody
	lost  chan struct{} // open while what is sent is lost, without a word
	cuts  int
	sent  int // by clients, in pieces
}

// newProxy returns a proxy before the server and a pool on it.
func newProxy(t *testing.T, s *server) (*proxy, *pgxpool.Pool) {
	t.Helper()
	p := &proxy{dir: needs.SocketDir(t), target: s.Dir + "/" + dbserver.PostgresSocketName}
	listener, err := net.Listen("unix", p.dir+"/"+dbserver.PostgresSocketName)
	require.NoError(t, err)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { p.serve(client) })
		}
	})
	pool, err := connectTo(p.dir, "")
	require.NoError(t, err)
	t.Cleanup(func() {
		pool.Close()
		_ = listener.Close()
		running.Wait()
	})
	return p, pool
}

// cutAt has the next connection cut on which the client sends the text: before the server gets it, or after the server
// has answered.
func (p *proxy) cutAt(text string, after bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut, p.after = []byte(text), after
}

func (p *proxy) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cuts
}

// asked returns how often clients have sent something.
func (p *proxy) asked() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent
}

func (p *proxy) serve(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("unix", p.target)
	if err != nil {
		return
	}
	defer server.Close()
	answers := make(chan struct{})
	answered := make(chan struct{}, 1)
	var muted sync.Mutex // held once the client must not hear more
	go func() {
		defer close(answers)
		defer client.Close()
		buffer := make([]byte, 1<<16)
		for {
			n, err := server.Read(buffer)
			if err != nil {
				return
			}
			p.waitIfLost()
			if muted.TryLock() {
				_, err = client.Write(buffer[:n])
				muted.Unlock()
			} else {
				select {
				case answered <- struct{}{}:
				default:
				}
			}
			if err != nil {
				return
			}
		}
	}()
	defer func() { <-answers }()
	defer server.Close()
	buffer := make([]byte, 1<<16)
	for {
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		p.waitIfLost()
		cut, after := p.isCut(buffer[:n])
		if cut && !after {
			return
		}
		if cut {
			muted.Lock()
		}
		if _, err := server.Write(buffer[:n]); err != nil {
			return
		}
		if cut {
			<-answered
			return
		}
	}
}

// lose has everything lost from now on, both ways. The connections stay open until the test ends.
func (p *proxy) lose(t *testing.T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	lost := make(chan struct{})
	p.lost = lost
	t.Cleanup(func() { close(lost) })
}

func (p *proxy) waitIfLost() {
	p.mu.Lock()
	lost := p.lost
	p.mu.Unlock()
	if lost != nil {
		<-lost
	}
}

// isCut reports whether the connection ends with what the client has sent. It happens once.
func (p *proxy) isCut(sent []byte) (cut, after bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent++
	if p.cut == nil || !bytes.Contains(sent, p.cut) {
		return false, false
	}
	p.cut = nil
	p.cuts++
	return true, p.after
}
