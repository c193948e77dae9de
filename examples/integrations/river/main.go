// Command river charges for an order and mails the receipt, in a job of River. A job whose worker fails or dies is worked again. The customer is
// not charged again, and gets the receipt of the first time:
//
//	go run ./river
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"

	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riversqlite"
	"github.com/riverqueue/river/rivermigrate"
	_ "modernc.org/sqlite"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// Order is charged for in a job.
type Order struct {
	ID     string `json:"id"`
	Amount int    `json:"amount"`
}

// Kind implements river.JobArgs.
func (Order) Kind() string { return "charge" }

type worker struct {
	river.WorkerDefaults[Order]
	guard          *idem.Guard
	out            io.Writer
	charges, mails int
}

// Work goes by the order, not by the job: one that was enqueued twice is charged once, too.
func (w *worker) Work(ctx context.Context, job *river.Job[Order]) error {
	key := idem.Key{Scope: "charge", ID: job.Args.ID}
	res, err := idem.Do(ctx, w.guard, key, job.Args, func(ctx context.Context, _ *idem.Attempt) (string, error) {
		return idemhttp.Send(ctx, func(ctx context.Context) (string, error) { return w.charge(ctx, job.Args) })
	})
	if !errors.Is(err, idem.ErrInterrupted) && errors.Is(err, idem.ErrFailed) { // an interruption may wrap another key's failure
		return river.JobCancel(err) // it would fail each time
	}
	if err != nil {
		return err
	}
	return w.mail(res.Value)
}

// charge stands in for an HTTP request, made with the context, to a provider that does not deduplicate.
func (w *worker) charge(_ context.Context, o Order) (receipt string, err error) {
	w.charges++
	return fmt.Sprintf("receipt %d: %d for %s", w.charges, o.Amount, o.ID), nil
}

// mail fails the first time.
func (w *worker) mail(receipt string) error {
	if w.mails++; w.mails == 1 {
		fmt.Fprintf(w.out, "not mailed, River tries again: %s\n", receipt)
		return errors.New("the mail server is down")
	}
	fmt.Fprintf(w.out, "mailed: %s\n", receipt)
	return nil
}

func main() {
	if err := run(context.Background(), os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// run enqueues an order, and returns when its job is done.
func run(ctx context.Context, out io.Writer) error {
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{})) // a service uses idem.Open
	if err != nil {
		return err
	}
	defer guard.Close()
	db, err := sql.Open("sqlite", ":memory:") // or PostgreSQL
	if err != nil {
		return err
	}
	defer db.Close()
	client, err := newClient(ctx, db, &worker{guard: guard, out: out})
	if err != nil {
		return err
	}
	done, cancel := client.Subscribe(river.EventKindJobCompleted)
	defer cancel()
	if err := client.Start(ctx); err != nil {
		return err
	}
	if _, err := client.Insert(ctx, Order{ID: "order-17", Amount: 1200}, nil); err != nil {
		return err
	}
	<-done
	return client.Stop(ctx)
}

func newClient(ctx context.Context, db *sql.DB, w *worker) (*river.Client[*sql.Tx], error) {
	db.SetMaxOpenConns(1) // as River's driver for SQLite wants it
	driver, quiet := riversqlite.New(db), slog.New(slog.DiscardHandler)
	migrator, err := rivermigrate.New(driver, &rivermigrate.Config{Logger: quiet})
	if err != nil {
		return nil, err
	}
	if _, err := migrator.Migrate(ctx, rivermigrate.DirectionUp, nil); err != nil {
		return nil, err
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, w)
	return river.NewClient(driver, &river.Config{
		Logger: quiet, Workers: workers, Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 1}},
	})
}
