package serve

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// untilHangup returns a context that SIGHUP ends, unless the process began with that signal ignored, as under nohup. Until stop is
// called, a further SIGHUP has no effect.
func untilHangup(parent context.Context, log *slog.Logger) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(parent)
	hangups := make(chan os.Signal, 1)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(hangups, syscall.SIGHUP)
	}
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-hangups:
			log.Warn("SIGHUP does not reload the configuration: the proxy finishes its requests and stops, so start it again")
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		cancel()
		watcher.Wait()
		signal.Stop(hangups)
	}
}
