// Command uploader uploads the files that are new or were edited since its last run. Ctrl-C stops it, and the next run continues.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/idembolt/idem"
)

type sender func(ctx context.Context, name string, content []byte) error

func main() {
	log.SetFlags(0)
	path := flag.String("db", "uploads.db", "`file` that records the uploads")
	force := flag.Bool("force", false, "upload unchanged files too")
	backoff := flag.Duration("backoff", 0, "let a failing file wait between runs, for up to this `duration`")
	offline := flag.Bool("offline", false, "simulate an outage")
	flag.Parse()
	server := sender(send)
	if *offline {
		server = sendOffline
	}
	opts := []idem.CallOption{idem.WithBackoff(*backoff)}
	if *force {
		opts = append(opts, idem.WithForce())
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C kills the process
	if err := uploadAll(ctx, *path, flag.Args(), server, opts...); err != nil {
		log.Fatal(err)
	}
}

// send stands in for an object store, where a second upload overwrites the first.
func send(ctx context.Context, name string, content []byte) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(500 * time.Millisecond):
	}
	_, err := fmt.Printf("uploaded %s (%d bytes)\n", name, len(content))
	return err
}

var errOffline = errors.New("503 Service Unavailable")

func sendOffline(context.Context, string, []byte) error { return errOffline }

func uploadAll(ctx context.Context, path string, files []string, send sender, opts ...idem.CallOption) error {
	guard, err := idem.OpenShared(path,
		idem.WithRetention(365*24*time.Hour),
		idem.WithSlidingRetention(),     // the year counts from the last run that named the file
		idem.WithRerunOnChange(),        // an edited file is no mismatch
		idem.WithRecovery(idem.Rerun()), // an upload that Ctrl-C or a crash interrupted needs no operator
		idem.WithKeepFailure(),          // idemctl shows why, how often and since when an upload has failed
	)
	if err != nil {
		return err
	}
	var failures []error
	for _, name := range files {
		err := upload(ctx, guard, name, send, opts)
		if ctx.Err() != nil {
			failures = append(failures, fmt.Errorf("stopped, run again to continue: %w", ctx.Err()))
			break
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", name, err))
		}
	}
	return errors.Join(append(failures, guard.Close())...)
}

func upload(ctx context.Context, guard *idem.Guard, name string, send sender, opts []idem.CallOption) error {
	path, err := filepath.Abs(name)
	if err != nil {
		return err
	}
	content, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	_, err = idem.Do(ctx, guard, idem.Key{Scope: "upload", ID: idem.IDFor(path)}, content, // only a hash of the content is stored
		func(ctx context.Context, _ *idem.Attempt) (struct{}, error) {
			return struct{}{}, send(ctx, name, content)
		}, opts...)
	return err
}
