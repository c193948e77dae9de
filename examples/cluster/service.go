package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/idemhttp"
)

const (
	// lease is after how long without a sign of life another process may take over. It is short, so that a pause of a
	// few seconds is longer.
	lease = 3 * time.Second
)

// receipt is the answer to a payment.
type receipt struct {
	Invoice string `json:"invoice"`
	Charge  string `json:"charge"` // its id at the provider
}

func (r receipt) response() idemhttp.Response {
	body, err := json.Marshal(r)
	if err != nil {
		panic(err) // strings always encode
	}
	return created(body)
}

func created(body []byte) idemhttp.Response {
	return idemhttp.Response{Status: http.StatusCreated, Header: http.Header{"Content-Type": {"application/json"}}, Body: body}
}

// settings are what a process of the service is told.
type settings struct {
	placement
	dir, provider string
}

func (s *settings) parse(command string, args []string) error {
	flags := flag.NewFlagSet("cluster "+command, flag.ContinueOnError)
	flags.StringVar(&s.now, "engine", "", "what keeps the records")
	flags.StringVar(&s.next, "next", "", "what the records are moving to")
	flags.StringVar(&s.dir, "dir", "", "folder of its sockets")
	flags.StringVar(&s.provider, "provider", "", "address of the provider")
	return flags.Parse(args)
}

// serve is one process of the service. Beside the engine nothing in it knows that there are others. It is only ever killed;
// examples/payments shows how a service ends in peace.
func serve(ctx context.Context, args []string) error {
	var told settings
	if err := told.parse("serve", args); err != nil {
		return err
	}
	store, err := openRecords(ctx, told.dir, told.now, told.next)
	if err != nil {
		return err
	}
	policy := idem.Payments // fails closed: who is told that a payment was interrupted finds out what became of it
	policy.Lease = lease
	guard, err := idem.Start(store, idem.WithPolicy(policy), idem.WithLogger(slog.NewTextHandler(os.Stderr, nil)))
	if err != nil {
		return err
	}
	protect, err := idemhttp.New(guard, scopeOf)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("POST /charges", protect(charge(told.provider)))
	// Whoever reaches this sees all keys. A service that others can reach has its authentication around it.
	mux.Handle("/idem/", http.StripPrefix("/idem", admin.New(guard, admin.Config{Log: slog.NewTextHandler(os.Stderr, nil)})))
	listener, err := net.FileListener(os.NewFile(3, "listener")) // it is the parent's, so that a restart refuses nobody
	if err != nil {
		return err
	}
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	return server.Serve(listener)
}

// scopeOf keeps the keys of each tenant apart. A gateway that authenticates callers must set the header.
func scopeOf(r *http.Request) (string, error) {
	caller := r.Header.Get("X-Tenant")
	if caller == "" {
		return "", errors.New("the request has no tenant")
	}
	return "charges:" + caller, nil
}

// charge has the provider charge an invoice.
func charge(provider string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		attempt, _ := idem.AttemptFrom(r.Context())
		invoice := r.FormValue("invoice")
		id, err := ask(r.Context(), provider, invoice, attempt.ChildKey("provider"))
		if err != nil { // no answer does not mean "not charged"
			idemhttp.Fail(r.Context(), idem.Unknown(err))
			http.Error(w, "it is not known whether the invoice was charged", http.StatusGatewayTimeout)
			return
		}
		answer := receipt{invoice, id}.response()
		w.Header().Set("Content-Type", answer.Header.Get("Content-Type"))
		// The length proves that the body is complete, even if the lease is lost before the handler returns.
		w.Header().Set("Content-Length", strconv.Itoa(len(answer.Body)))
		w.WriteHeader(answer.Status)
		_, _ = w.Write(answer.Body) // a client that is gone gets it when it comes back
	}
}

// providerClient follows no redirect, because the 200 of a login page is not a charge.
var providerClient = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

func ask(ctx context.Context, provider, invoice, key string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	form := url.Values{"invoice": {invoice}, "key": {key}}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, provider+"?"+form.Encode(), nil)
	if err != nil {
		return "", err
	}
	resp, err := providerClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	id, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("the provider answered %s", resp.Status)
	}
	return string(id), err
}
