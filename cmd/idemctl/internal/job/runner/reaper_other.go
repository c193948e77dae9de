//go:build !linux

package runner

// reaper does nothing: only on Linux can this process be the first of a container.
type reaper struct{}

func startReaper(int) *reaper          { return nil }
func (*reaper) start(p *process) error { return p.start() }
func (*reaper) forget(*process)        {}
func (*reaper) close()                 {}
