package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// cluster is three services that share their records, the servers that these are in, and the address of their provider.
type cluster struct {
	dir       string
	provider  net.Listener
	addresses []string   // of the services
	servers   []*servers // a pair for each engine that has servers
	services  []*process
	wires     []*wire // from each of them to each pair
	records   atomic.Pointer[placement]
	faults    faults

	running sync.WaitGroup
	started []*process
	kill    context.CancelFunc
}

// load is what the services have to bear.
type load struct {
	clients  int
	duration time.Duration // longer if the moves take longer
	moves    []string      // engines that the records move on to, one after the other
	calm     bool          // nothing is killed or paused, but for a move
}

// startCluster returns when all services answer. Their records are in the first of the engines. The clients and the provider are this
// process, which nothing kills.
func startCluster(ctx context.Context, engineNames []string, port int) (*cluster, error) {
	c, err := newCluster()
	if err != nil {
		return nil, err
	}
	ctx, c.kill = context.WithCancel(ctx)
	if err := c.startAll(ctx, engineNames, port); err != nil {
		c.stop()
		return nil, fmt.Errorf("start the cluster, see %s: %w", c.dir, err)
	}
	return c, nil
}

func newCluster() (*cluster, error) {
	dir, err := os.MkdirTemp(needs.ReachableTemp(), "cluster")
	if err != nil {
		return nil, err
	}
	return &cluster{dir: dir}, os.Chmod(dir, 0o711) // another user may run the servers
}

func (c *cluster) startAll(ctx context.Context, engineNames []string, port int) (err error) {
	c.records.Store(&placement{now: engineNames[0]})
	for _, name := range slices.Compact(slices.Sorted(slices.Values(engineNames))) {
		if engines[name].server == nil {
			continue
		}
		pair, err := startServers(ctx, c, name)
		if err != nil {
			return err
		}
		c.servers = append(c.servers, pair)
	}
	if c.provider, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return err
	}
	for i := range 3 {
		if err := c.startService(ctx, port, i); err != nil {
			return err
		}
	}
	return c.answers(ctx, c.addresses...)
}

// start keeps a program running whose output is in a file of that name.
func (c *cluster) start(ctx context.Context, name string, command func() *exec.Cmd) (*process, error) {
	log, err := os.OpenFile(filepath.Join(c.dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	ctx, kill := context.WithCancel(ctx)
	ended := make(chan struct{})
	p := &process{command: command, log: log, end: func() {
		kill()
		<-ended
	}}
	c.running.Go(func() {
		defer close(ended)
		defer log.Close()
		p.run(ctx)
	})
	c.started = append(c.started, p)
	return p, nil
}

func (c *cluster) startService(ctx context.Context, port, i int) error {
	if port > 0 {
		port += i
	}
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return err
	}
	defer listener.Close()
	socket, err := listener.File() // stays open until this process ends: connections wait while the service is started again
	if err != nil {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	name := fmt.Sprintf("service-%d", i+1)
	dir := filepath.Join(c.dir, name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	for _, pair := range c.servers {
		wire, err := newWire(ctx, dir, pair)
		if err != nil {
			return err
		}
		c.wires = append(c.wires, wire)
	}
	service, err := c.start(ctx, name, func() *exec.Cmd {
		cmd := exec.Command(program, append(c.records.Load().args("serve", dir), "--provider", "http://"+c.provider.Addr().String())...)
		cmd.ExtraFiles = []*os.File{socket}
		return cmd
	})
	if err != nil {
		return err
	}
	c.services = append(c.services, service)
	c.addresses = append(c.addresses, "http://"+listener.Addr().String())
	return nil
}

// answers returns when the services at the addresses do.
func (c *cluster) answers(ctx context.Context, addresses ...string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, address := range addresses {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, address+"/idem/v1/info", nil)
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		for err != nil && ctx.Err() == nil { // a fault may kill the service while it answers
			pause(ctx, 100*time.Millisecond)
			resp, err = http.DefaultClient.Do(req)
		}
		if err != nil {
			return err
		}
		_ = resp.Body.Close()
	}
	return nil
}

// exercise has clients pay invoices for a time while processes are killed and paused, and the records move on to other engines. Then it
// leaves them in peace, and has every invoice paid again.
func (c *cluster) exercise(ctx context.Context, kept *book, load load) error {
	all := &clients{http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2 * load.clients}}, services: c.addresses, hasty: true}
	working, end := context.WithCancel(ctx)
	defer end()
	var running sync.WaitGroup
	var failed error
	if !load.calm {
		running.Go(func() { c.faults.strikeServices(working, c.services) })
		running.Go(func() { c.faults.cut(working, c.wires) })
		running.Go(func() { failed = c.faults.strikeServers(ctx, working, c.servers) })
	}
	for range load.clients {
		running.Go(func() { all.run(ctx, working, kept) })
	}
	began := time.Now()
	var err error
	for _, next := range load.moves {
		if err = c.move(working, next); err != nil {
			break
		}
	}
	pause(working, load.duration-time.Since(began))
	end()
	running.Wait()
	if err := errors.Join(err, failed); err != nil {
		return err
	}
	again := make(chan *invoice)
	for range load.clients {
		running.Go(func() {
			for in := range again {
				all.pay(ctx, in)
			}
		})
	}
	for _, entry := range kept.Entries() {
		again <- &invoice{entry, kept}
	}
	close(again)
	running.Wait()
	return ctx.Err()
}

// stop kills everything.
func (c *cluster) stop() {
	c.kill()
	for _, p := range c.started {
		p.end()
	}
	c.running.Wait()
}
