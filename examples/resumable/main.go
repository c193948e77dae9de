// Command resumable sends one invitation to each address on its standard input. It can be restarted, and several copies share the work.
package main

import (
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
	"github.com/idembolt/idem/batch"
)

func main() {
	log.SetFlags(0)
	path := flag.String("db", "invitations.db", "`file` that records the progress")
	flag.Parse()
	list, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C kills the process
	if err := invite(ctx, *path, string(list), send); err != nil {
		log.Fatal(err)
	}
}

// send stands in for a mail server. A real one connects first and returns that error unmarked, so
// that the next run retries the address.
func send(_ context.Context, address string) (struct{}, error) {
	time.Sleep(200 * time.Millisecond)
	_, err := fmt.Println("invited", address)
	return struct{}{}, idem.Unknown(err) // the server may have accepted the mail
}

func invite(ctx context.Context, path, list string, send func(context.Context, string) (struct{}, error)) error {
	guard, err := idem.OpenShared(path)
	if err != nil {
		return err
	}
	summary, err := batch.Run(ctx, guard, "invite", strings.FieldsSeq(list), idem.IDFor, send)
	log.Print(summary)
	return errors.Join(err, guard.Close())
}
