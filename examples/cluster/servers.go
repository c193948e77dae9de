package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"
)

// server is one of two, with a folder of its own.
type server struct {
	*process
	dir string
}

// servers are one that leads and one that follows it. Services reach whichever leads, as by an address that moves.
type servers struct {
	cluster *cluster
	engine  engine

	mu              sync.Mutex
	leads, followed server
}

// startServers returns when the second one has all that the first one has.
func startServers(ctx context.Context, c *cluster, engineName string) (*servers, error) {
	s := &servers{cluster: c, engine: engines[engineName]}
	first := filepath.Join(c.dir, engineName+"-1")
	if err := s.engine.prepare(first); err != nil {
		return nil, err
	}
	var err error
	if s.leads, err = s.start(ctx, first); err != nil {
		return nil, err
	}
	return s, s.follow(ctx, filepath.Join(c.dir, engineName+"-2"))
}

func (s *servers) start(ctx context.Context, dir string) (server, error) {
	p, err := s.cluster.start(ctx, filepath.Base(dir), func() *exec.Cmd { return s.engine.server(dir) })
	return server{p, dir}, err
}

// follow has a new server follow the one that leads. It returns when that acknowledges nothing any more that the new one has not got.
func (s *servers) follow(ctx context.Context, dir string) error {
	follower, err := s.startReplica(ctx, dir, s.leader())
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.followed = follower
	s.mu.Unlock()
	return s.inStep(ctx)
}

// startReplica replaces the contents of dir with a server that replicates source.
func (s *servers) startReplica(ctx context.Context, dir string, source server) (server, error) {
	if err := soon(ctx, func(ctx context.Context) error {
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
		return s.engine.follow(ctx, dir, source.dir)
	}); err != nil {
		return server{}, fmt.Errorf("have a server follow: %w", err)
	}
	return s.start(ctx, dir)
}

func (s *servers) inStep(ctx context.Context) error {
	leader := s.leader().dir
	if err := soon(ctx, func(ctx context.Context) error { return s.engine.inStep(ctx, leader) }); err != nil {
		return fmt.Errorf("wait for the server that follows: %w", err)
	}
	return nil
}

// failOver kills the server that leads, and has the other one lead. What was lost with the first is replaced.
func (s *servers) failOver(ctx context.Context) error {
	if err := s.inStep(ctx); err != nil {
		return err
	}
	lost := s.leader()
	lost.end() // for good: two that lead would both be believed
	if err := s.promote(ctx); err != nil {
		return err
	}
	return s.follow(ctx, lost.dir)
}

// promote makes the follower the leader. It acknowledges nothing until it has a replica.
func (s *servers) promote(ctx context.Context) error {
	next := s.follower()
	if err := soon(ctx, func(ctx context.Context) error { return s.engine.promote(ctx, next.dir) }); err != nil {
		return fmt.Errorf("have the other server lead: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leads = next
	return nil
}

func (s *servers) leader() server {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.leads
}

func (s *servers) follower() server {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.followed
}

// socket returns where the services find the server.
func (s *servers) socket() string { return filepath.Join(s.leader().dir, s.engine.socket) }

// soon calls try until it succeeds: a server may be about to start.
func soon(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		pause(ctx, 50*time.Millisecond)
		if ctx.Err() != nil {
			return err
		}
	}
}
