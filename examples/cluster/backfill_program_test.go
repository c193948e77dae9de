package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/dbserver"
)

const backfillWorkers = 4

// backfillLine is a line of the export.
type backfillLine struct {
	Row     string
	Status  batch.Status
	Account string
	Process string // that left the row interrupted
}

// backfillMain is examples/backfill on any store. It prints its summary, and exports every row's
// status. Each process has a separate server, whose address it stores as the label of its rows.
func backfillMain(args []string) {
	engine, dir, scope, server, export := args[0], args[1], args[2], args[3], args[5] == "true"
	size, err := strconv.Atoi(args[4])
	if err != nil {
		log.Fatal(err)
	}
	g, err := openBackfillGuard(context.Background(), engine, dir)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	defer context.AfterFunc(ctx, func() {
		_, _ = postJSON(context.Background(), server+"/stopping", nil)
	})()

	rows := func(yield func(string, error) bool) {
		for offset := 0; ; {
			page, err := postJSON(context.Background(), server+"/rows", offset)
			if err != nil {
				yield("", err)
			}
			if err != nil || len(page) == 0 {
				return
			}
			for _, row := range page {
				if !yield(row, nil) {
					return
				}
			}
			offset += len(page)
		}
	}
	create := func(ctx context.Context, group []string) (results []batch.Result[string], err error) {
		accounts, err := idemhttp.Send(ctx, func(ctx context.Context) ([]string, error) {
			return postJSON(ctx, server+"/accounts", group)
		})
		for _, account := range accounts {
			results = append(results, batch.Result[string]{Value: account})
		}
		return results, err
	}
	out := bufio.NewWriter(os.Stdout)
	encoder := json.NewEncoder(out)
	write := func(it batch.Item[string, string]) (err error) {
		line := backfillLine{Row: it.Input, Status: it.Status}
		if interrupted, ok := errors.AsType[*idem.InterruptedError](it.Err); ok {
			line.Process = interrupted.Record.Label
		} else if it.Status == batch.Skipped {
			line.Account, err = it.Result(ctx)
		}
		return errors.Join(err, encoder.Encode(line))
	}

	summary, err := batch.RunGroups(ctx, g, scope, rows, idem.IDFor, size, create,
		batch.Workers(backfillWorkers), batch.Label(func(string) string { return server }))
	err = errors.Join(err, encoder.Encode(summary))
	if export {
		_, exportErr := batch.RunGroups(ctx, g, scope, rows, idem.IDFor, size, create,
			batch.DryRun(), batch.OnItem(write))
		err = errors.Join(err, exportErr)
	}
	if err := errors.Join(err, out.Flush(), g.Close()); err != nil {
		log.Fatal(summary, ": ", err)
	}
}

// openBackfillGuard allows for a busy machine, where a timeout would interrupt rows without a kill.
func openBackfillGuard(ctx context.Context, engine, dir string) (*idem.Guard, error) {
	switch engine {
	case "postgresql":
		pool, err := pgxpool.New(ctx, dbserver.PostgresAddress(dir))
		if err != nil {
			return nil, err
		}
		if err := idempg.Migrate(ctx, pool, ""); err != nil {
			return nil, err
		}
		store, err := idempg.Open(ctx, pool, idempg.Config{Timeout: largestWrite})
		if err != nil {
			return nil, err
		}
		return idem.Start(store)
	case "redis":
		client, err := redisClient(dir)
		if err != nil {
			return nil, err
		}
		store, err := idemredis.Open(ctx, client, idemredis.Config{Timeout: largestWrite})
		if err != nil {
			return nil, err
		}
		return idem.Start(store)
	default:
		return idem.OpenShared(filepath.Join(dir, "backfill.db"))
	}
}

func postJSON(ctx context.Context, url string, request any) (answer []string, err error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	switch resp.StatusCode {
	case http.StatusOK:
		err = json.NewDecoder(resp.Body).Decode(&answer)
	case http.StatusTooManyRequests:
		wait, _ := time.ParseDuration(resp.Header.Get("Retry-After") + "s")
		err = batch.Pause(errors.New(resp.Status), wait)
	default:
		err = fmt.Errorf("%s: %s", req.URL.Path, resp.Status)
	}
	return answer, err
}
