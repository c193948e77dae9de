// Command resumable sends one invitation to each address on its standard input. It can be restarted, and several copies share the work.
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/idembolt/idem"
)

func main() {
	log.SetFlags(0)
	path := flag.String("db", "invitations.db", "`file` that records the progress")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C kills the process
	if err := invite(ctx, *path, os.Stdin, send); err != nil {
		log.Fatal(err)
	}
}

// send stands in for a mail server. It takes no context, so Ctrl-C lets it finish.
// A real one connects first and returns that error unmarked, so that the next run retries the address.
func send(address string) error {
	time.Sleep(200 * time.Millisecond)
	_, err := fmt.Println("invited", address)
	return idem.Unknown(err) // the server may have accepted the mail
}

func invite(ctx context.Context, path string, addresses io.Reader, send func(string) error) error {
	guard, err := idem.OpenShared(path, idem.WithRetention(30*24*time.Hour), idem.WithSlidingRetention())
	if err != nil {
		return err
	}
	var failures []error
	lines := bufio.NewScanner(addresses)
	for ctx.Err() == nil && lines.Scan() {
		address := strings.TrimSpace(lines.Text())
		if address == "" {
			continue
		}
		key := idem.Key{Scope: "invite", ID: address}
		_, err := idem.Do(ctx, guard, key, nil,
			func(context.Context, *idem.Attempt) (struct{}, error) { return struct{}{}, send(address) })
		var busy *idem.InProgressError
		switch {
		case errors.As(err, &busy) && busy.Record.Key == key: // another copy has this address
		case err != nil:
			failures = append(failures, fmt.Errorf("%s: %w", address, err))
		}
	}
	return errors.Join(append(failures, ctx.Err(), lines.Err(), guard.Close())...)
}
