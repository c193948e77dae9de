package proxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"
)

const (
	headerTime  = 10 * time.Second
	idleTime    = 2 * time.Minute
	headerBytes = 64 << 10
)

// Server answers requests until it is told to stop.
type Server struct {
	Front *Front        // Serve shuts it down
	Log   *slog.Logger  // what goes wrong with connections
	Drain time.Duration // how long running requests may take when it stops
}

// DrainError says that requests were cut off when the server stopped.
type DrainError struct {
	Running int64 // requests that were not answered
	Waited  time.Duration
}

// Error says it in one line.
func (e *DrainError) Error() string {
	requests := "requests were"
	if e.Running == 1 {
		requests = "request was"
	}
	return fmt.Sprintf("%d %s still running after %s and aborted", e.Running, requests, e.Waited)
}

// Serve answers on the listener until ctx ends. Then it accepts nothing more,
// waits for the requests that are running, and shuts the guard down. It returns
// nil if all of them were answered and recorded, else a *DrainError. Event streams
// and WebSockets end when the other requests have finished: see noteStream.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	requests := &drain{streams: map[*request]struct{}{}}
	server := &http.Server{
		// No time limit on reading and writing: uploads and streams may take long.
		ReadHeaderTimeout: headerTime, IdleTimeout: idleTime, MaxHeaderBytes: headerBytes,
		ErrorLog: slog.NewLogLogger(s.Log.Handler(), slog.LevelWarn), Protocols: new(http.Protocols),
		Handler: requests.track(s.Front),
	}
	server.RegisterOnShutdown(requests.stop)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true) // gRPC speaks nothing else
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(l) }()
	select {
	case err := <-ended: // the listener failed
		return errors.Join(err, server.Close(), s.Front.Shutdown(context.Background()))
	case <-ctx.Done():
	}
	limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.Drain)
	defer cancel()
	err := server.Shutdown(limit)
	left := requests.running()
	<-ended
	if err == nil || left == 0 { // connections on which no request has begun do not count
		return errors.Join(server.Close(), s.Front.Shutdown(context.Background()))
	}
	// The guard first: it tells protected requests why they end, and their keys
	// are interrupted for whoever opens the file next. Its error is that of limit.
	_ = s.Front.Shutdown(limit)
	_ = server.Close()
	return &DrainError{Running: left, Waited: s.Drain}
}
