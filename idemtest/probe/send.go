package probe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
)

// mostBody is the size of the largest response body that is compared.
const mostBody = 1 << 20

// answer is what came back for one request.
type answer struct {
	status int // 0 if there was no answer
	header http.Header
	body   []byte
	took   time.Duration
	err    error // why there was none
}

// done reports whether the service says that the work is done.
func (a answer) done() bool { return a.status >= 200 && a.status < 400 }

// agrees reports whether the status gives the same outcome as an earlier one. Any 2xx may follow
// another, as when a repeat gets 200 because it did not create anything.
func (a answer) agrees(earlier answer) bool {
	return a.status == earlier.status || a.status/100 == 2 && earlier.status/100 == 2
}

// refused reports whether the service says that the client has made a mistake.
func (a answer) refused() bool { return a.status >= 400 && a.status < 500 }

// later reports whether the same request may get another answer soon.
func (a answer) later() bool {
	return a.status == 0 || slices.Contains([]int{
		http.StatusConflict, http.StatusLocked, http.StatusTooEarly, http.StatusTooManyRequests,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
	}, a.status)
}

// limited reports whether a rate limit answered, which reveals nothing about the key.
func (a answer) limited() bool { return a.status == http.StatusTooManyRequests }

// diverted reports whether a service that normally does not redirect did so, as it would to a login page.
func (p *prober) diverted(a answer) bool { return a.status/100 == 3 && p.answer.status/100 != 3 }

const silence = "no answer"

// String is the status, or what happened in its place.
func (a answer) String() string {
	switch {
	case errors.Is(a.err, context.DeadlineExceeded):
		return silence
	case a.status == 0:
		return "a broken connection"
	}
	return fmt.Sprint(a.status)
}

// send sends a request on a connection of its own.
func (p *prober) send(ctx context.Context, in intent) answer { return p.sendTraced(ctx, in, nil) }

func (p *prober) sendTraced(ctx context.Context, in intent, trace *httptrace.ClientTrace) (a answer) {
	ctx, cancel := context.WithTimeout(ctx, p.config.Timeout)
	defer cancel()
	began := time.Now()
	defer func() { a.took = time.Since(began) }()
	if trace != nil {
		ctx = httptrace.WithClientTrace(ctx, trace)
	}
	req, err := p.config.newRequest(ctx, in)
	if err != nil {
		return answer{err: err}
	}
	p.requests.Add(1)
	resp, err := p.transport.RoundTrip(req)
	if err != nil {
		return answer{err: err}
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, mostBody+1))
	if err != nil {
		return answer{err: err}
	}
	return answer{status: resp.StatusCode, header: resp.Header, body: body}
}

// mostTries is how often await sends a request.
const mostTries = 20

// await sends a request until the answer is a final one or the patience is over.
func (p *prober) await(ctx context.Context, in intent, patience time.Duration, final func(answer) bool) answer {
	deadline := time.Now().Add(patience)
	pause := 50 * time.Millisecond
	for tries := 1; ; tries++ {
		a := p.send(ctx, in)
		if final(a) || tries == mostTries || time.Now().Add(pause).After(deadline) || !retry.Sleep(ctx, pause) {
			return a
		}
		pause = max(pause, min(2*pause, patience/10))
	}
}

// settle sends a request to which the service must come to an answer by now, for as long as an answer may take.
func (p *prober) settle(ctx context.Context, in intent) answer {
	return p.await(ctx, in, p.config.Timeout, func(a answer) bool { return !a.later() })
}

// atOnce sends the same request on many connections. All of them are open before the first one is used, so that the requests
// arrive within microseconds of each other.
func (p *prober) atOnce(ctx context.Context, in intent) []answer {
	answers := make([]answer, p.config.Connections)
	var sending, connecting sync.WaitGroup
	connecting.Add(len(answers))
	open := make(chan struct{})
	for i := range answers {
		connected := sync.OnceFunc(connecting.Done)
		trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) {
			connected()
			<-open
		}}
		sending.Go(func() {
			defer connected() // where there was no connection
			answers[i] = p.sendTraced(ctx, in, trace)
		})
	}
	connecting.Wait()
	close(open)
	sending.Wait()
	return answers
}
