package faults

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// port is a loopback port that no other process can take. It refuses connections at first.
type port struct {
	fd      int
	file    *os.File // owns fd
	address string
}

func newPort(t *testing.T) *port {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	file := os.NewFile(uintptr(fd), "port")
	t.Cleanup(func() { require.NoError(t, file.Close()) })
	require.NoError(t, unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	name, err := unix.Getsockname(fd)
	require.NoError(t, err)
	return &port{fd, file, fmt.Sprintf("127.0.0.1:%d", name.(*unix.SockaddrInet4).Port)}
}

// ignoreDials fills the accept queue, after which Linux drops every SYN.
func (p *port) ignoreDials(t *testing.T) {
	require.NoError(t, unix.Listen(p.fd, 0))
	filler, err := net.Dial("tcp", p.address)
	require.NoError(t, err)
	require.NoError(t, filler.Close())
	for {
		_, err = unix.Poll([]unix.PollFd{{Fd: int32(p.fd), Events: unix.POLLIN}}, -1)
		if !errors.Is(err, unix.EINTR) {
			require.NoError(t, err)
			return
		}
	}
}

func (p *port) listen(t *testing.T) net.Listener {
	require.NoError(t, unix.Listen(p.fd, unix.SOMAXCONN))
	listener, err := net.FileListener(p.file)
	require.NoError(t, err)
	return listener
}

// serve handles each connection in a goroutine. The end of the test closes them all and waits for the handlers.
func serve(t *testing.T, listener net.Listener, handle func(net.Conn)) {
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(t.Context(), func() { _ = conn.Close() })
			running.Go(func() {
				handle(conn)
				_ = conn.Close()
			})
		}
	})
	t.Cleanup(func() {
		require.NoError(t, listener.Close())
		running.Wait()
	})
}

// splice calls pass for both directions, and closes both connections when either call returns.
func splice(a, b net.Conn, pass func(to, from net.Conn)) {
	oneWay := func(to, from net.Conn) {
		pass(to, from)
		_, _ = to.Close(), from.Close()
	}
	var running sync.WaitGroup
	running.Go(func() { oneWay(a, b) })
	oneWay(b, a)
	running.Wait()
}
