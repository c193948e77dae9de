// Command cron makes a report each minute. Start it in two shells, like two instances of a service that overlap while it is updated: one of them
// makes the report, and both print it:
//
//	go run ./cron
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/idembolt/idem"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, "reports.db", "* * * * *", report, log.Println); err != nil {
		log.Fatal(err)
	}
}

func report(_ context.Context, due time.Time) (string, error) {
	return fmt.Sprintf("report of %s, made by process %d", due.Format("15:04"), os.Getpid()), nil
}

// run has job called at each time that the schedule names, once for all processes that work with the file, and hands its result to each of them.
func run(ctx context.Context, file, schedule string, job func(ctx context.Context, due time.Time) (string, error), show func(...any)) error {
	store, err := idem.OpenTransient(ctx, file, idem.BoltConfig{}) // which several processes can use at once
	if err != nil {
		return err
	}
	guard, err := idem.Start(store, idem.WithWait(idem.UntilDeadline), idem.WithJanitor(idem.JanitorConfig{Interval: time.Hour}))
	if err != nil {
		return err
	}
	defer guard.Close()

	jobs := cron.New()
	var id cron.EntryID
	id, err = jobs.AddFunc(schedule, func() {
		due := jobs.Entry(id).Prev // the same in each process, unlike the time by now
		key := idem.Key{Scope: "report", ID: due.UTC().Format(time.RFC3339)}
		res, err := idem.Do(ctx, guard, key, nil, func(ctx context.Context, _ *idem.Attempt) (string, error) { return job(ctx, due) })
		if err != nil {
			show(err)
			return
		}
		show(res.Value)
	})
	if err != nil {
		return err
	}
	jobs.Start()
	<-ctx.Done()
	<-jobs.Stop().Done()
	return nil
}
