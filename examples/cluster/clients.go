package main

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/ledger"
)

const (
	// longestCall is what a call may take, whatever happens to the services and their server meanwhile.
	longestCall = 30 * time.Second
	// patience is within what time an invoice must be paid, however often it has to be sent.
	patience = time.Minute
	// tenant is the account of all clients, and scope is what scopeOf returns for it.
	tenant = "acme"
	scope  = "charges:" + tenant
)

// clients pay invoices at any of the services.
type clients struct {
	http     *http.Client
	services []string
	hasty    bool // some of them soon give up, and send the invoice again
}

// run pays one invoice after the other until working ends, and some of them again later. It leaves none unpaid unless ctx ends.
func (c *clients) run(ctx, working context.Context, kept *book) {
	var earlier []*invoice
	for working.Err() == nil {
		in := kept.add()
		var impatient sync.WaitGroup
		for range 1 + rand.N(2) { // half of them click twice
			impatient.Go(func() { c.pay(ctx, in) })
		}
		impatient.Wait()
		if earlier = append(earlier, in); rand.N(2) == 0 {
			c.pay(ctx, earlier[rand.N(len(earlier))])
		}
	}
}

// pay sends an invoice until there is a receipt.
func (c *clients) pay(ctx context.Context, in *invoice) {
	for began := time.Now(); ; pause(ctx, 50*time.Millisecond+rand.N(100*time.Millisecond)) {
		service := c.services[rand.N(len(c.services))]
		switch c.call(ctx, service, in) {
		case ledger.Executed, ledger.Replayed:
			return
		case ledger.Interrupted:
			c.settle(ctx, service, in)
		}
		switch {
		case ctx.Err() != nil:
			return
		case time.Since(began) > patience:
			in.book.Violatef("%s has no receipt after %s", in.Key, patience)
			return
		}
	}
}

// call sends an invoice once, and notes and returns what became of that.
func (c *clients) call(ctx context.Context, service string, in *invoice) ledger.Status {
	limit := longestCall + 5*time.Second
	if c.hasty && rand.N(10) == 0 {
		limit = rand.N(time.Second) // the next try is sent while this one is still worked on
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return in.Call(service, func() ledger.Answer {
		began := time.Now()
		answer, err := c.post(ctx, service, in)
		in.timed(time.Since(began))
		switch {
		case err != nil && ctx.Err() != nil:
			answer.Status = ledger.Canceled
		case err != nil:
			answer.Status = ledger.Disconnected
		}
		return answer
	}).Status
}

func (c *clients) post(ctx context.Context, service string, in *invoice) (ledger.Answer, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, service+"/charges?"+url.Values{"invoice": {in.Key}}.Encode(), nil)
	if err != nil {
		return ledger.Answer{}, err
	}
	req.Header.Set("X-Tenant", tenant)
	req.Header.Set(idemhttp.HeaderKey, in.Key)
	resp, err := c.http.Do(req)
	if err != nil {
		return ledger.Answer{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return ledger.Answer{}, err
	}
	if resp.StatusCode == http.StatusServiceUnavailable {
		return ledger.Answer{Status: ledger.Unavailable}, nil
	}
	answer := ledger.Answer{Status: ledger.Status(resp.Header.Get(idemhttp.HeaderStatus))}
	if resp.StatusCode == http.StatusCreated {
		answer.Result, answer.Acknowledged = string(body), resp.Header.Get(idemhttp.HeaderExpires) != ""
	}
	return answer, nil
}

// settle is what a person does who is told that a payment was interrupted: look it up at the provider, and tell the
// services, here as idemctl resolve does. If that fails the next call is told of it again.
func (c *clients) settle(ctx context.Context, service string, in *invoice) {
	ctx, cancel := context.WithTimeout(ctx, longestCall)
	defer cancel()
	store, err := admin.Connect(ctx, c.http, service+"/idem/")
	if err != nil {
		return
	}
	guard, err := idem.New(store, idem.WithSecret([]byte("it compares no content, so any will do")))
	if err != nil {
		return // the service is down, or its records have moved
	}
	defer guard.Close()
	verdict, revoke := idem.NotDone(), func() {}
	if body := in.Lookup(); body != "" {
		value, err := created([]byte(body)).MarshalBinary()
		if err != nil {
			panic(err) // it is a valid response
		}
		verdict = idem.Done(value)
	} else {
		revoke = in.Allow()
	}
	_, err = guard.Settle(ctx, idem.Key{Scope: scope, ID: in.Key}, verdict, "looked up at the provider")
	refused := errors.Is(err, idem.ErrNotInterrupted) || errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrConflict)
	if refused {
		revoke()
	}
}
