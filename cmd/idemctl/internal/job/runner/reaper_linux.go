package runner

import (
	"context"
	"os"
	"sync"
	"syscall"
	"time"
)

// reaper collects the orphans that the first process of a container inherits. Each would otherwise hold its pid until we end. It is nil
// in any other process.
type reaper struct {
	stop func()

	starting sync.RWMutex // read-locked between the birth of a child and its entry in own
	own      sync.Map     // pids of the children that something else waits for
}

// startReaper leaves the child with the given pid alone.
func startReaper(guard int) *reaper {
	if os.Getpid() != 1 {
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	r := &reaper{stop: func() { cancel(); done.Wait() }}
	r.own.Store(guard, true)
	done.Go(func() {
		for tick := time.Tick(time.Second); ; {
			select {
			case <-tick:
				r.collect()
			case <-ctx.Done():
				return
			}
		}
	})
	return r
}

func (r *reaper) collect() {
	table := processTable("")
	r.starting.Lock()
	defer r.starting.Unlock()
	for _, p := range table {
		if _, own := r.own.Load(p.pid); p.zombie && p.parent == 1 && !own {
			_, _ = syscall.Wait4(p.pid, nil, syscall.WNOHANG, nil) // one of its threads may still run
		}
	}
}

// start starts a command, which the reaper leaves alone until forget.
func (r *reaper) start(p *process) error {
	if r == nil {
		return p.start()
	}
	r.starting.RLock()
	defer r.starting.RUnlock()
	err := p.start()
	if err == nil {
		r.own.Store(p.cmd.Process.Pid, true)
	}
	return err
}

func (r *reaper) forget(p *process) {
	if r != nil {
		r.own.Delete(p.cmd.Process.Pid)
	}
}

func (r *reaper) close() {
	if r != nil {
		r.stop()
	}
}
