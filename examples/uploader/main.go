// Command uploader uploads the files that are new or were edited since its last run. Ctrl-C stops it, and the next run continues.
package main

import (
	"context"
	"crypto/sha256"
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
	"github.com/idembolt/idem/batch"
)

// file is the input of an upload. Its hash reveals an edit.
type file struct {
	Path string
	Hash [sha256.Size]byte
}

func (f file) id() string { return idem.IDFor(f.Path) }

type sender func(context.Context, file) (url string, err error)

func main() {
	log.SetFlags(0)
	path := flag.String("db", "uploads.db", "`file` that records the uploads")
	backoff := flag.Duration("backoff", 0, "let a failing file wait between runs, for up to this `duration`")
	flag.Parse()
	opts := []batch.Option{batch.Workers(4), batch.With(idem.WithBackoff(*backoff))}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C kills the process
	if err := uploadAll(ctx, *path, flag.Args(), send, opts...); err != nil {
		log.Fatal(err)
	}
}

var (
	force      = flag.Bool("force", false, "upload unchanged files too")
	offline    = flag.Bool("offline", false, "simulate an outage")
	errOffline = errors.New("503 Service Unavailable")
)

// send stands in for an object store, where a second upload overwrites the first.
func send(_ context.Context, f file) (url string, err error) {
	if *offline {
		return "", errOffline
	}
	time.Sleep(500 * time.Millisecond)
	_, err = fmt.Println("uploaded", f.Path)
	return "https://example.com/" + filepath.Base(f.Path), err
}

func uploadAll(ctx context.Context, db string, names []string, send sender, opts ...batch.Option) error {
	guard, err := idem.OpenShared(db,
		idem.WithRerunOnChange(),        // an edited file is no mismatch
		idem.WithRecovery(idem.Rerun()), // an upload that a crash interrupted needs no operator
	)
	if err != nil {
		return err
	}
	var files []file
	var unreadable error
	for _, name := range names {
		path, pathErr := filepath.Abs(name)
		content, readErr := os.ReadFile(name)
		if err := errors.Join(pathErr, readErr); err != nil {
			unreadable = errors.Join(unreadable, err)
			continue
		}
		files = append(files, file{path, sha256.Sum256(content)})
	}
	if *force { // before any upload, so that a run without -force can continue this one
		for _, f := range files {
			if err := guard.Forget(ctx, idem.Key{Scope: "upload", ID: f.id()}); err != nil {
				return errors.Join(err, guard.Close())
			}
		}
	}
	summary, err := batch.Run(ctx, guard, "upload", files, file.id, send, opts...)
	fmt.Println(summary)
	return errors.Join(unreadable, err, guard.Close())
}
