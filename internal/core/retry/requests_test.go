package retry_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// network is an HTTP client whose servers are in memory. The path of a request says how its server
// treats it.
type network struct {
	*http.Client
	down      sync.Map // the error of a dial, by address
	listener  chan net.Conn
	closeOnce sync.Once
}

func (n *network) Accept() (net.Conn, error) {
	if conn, open := <-n.listener; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (n *network) Close() error   { n.closeOnce.Do(func() { close(n.listener) }); return nil }
func (n *network) Addr() net.Addr { return &net.TCPAddr{} }

func newNetwork(t *testing.T) *network {
	n := &network{listener: make(chan net.Conn)}
	n.down.Store("refuses:80", syscall.ECONNREFUSED)
	n.down.Store("hangs:80", os.ErrDeadlineExceeded)
	n.Client = &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			if err, down := n.down.Load(address); down {
				return nil, &net.OpError{Op: "dial", Err: err.(error)}
			}
			client, server := net.Pipe()
			n.listener <- server
			return client, nil
		},
	}}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/lose":
			panic(http.ErrAbortHandler)
		case "/stop":
			n.down.Store(r.Host+":80", syscall.ECONNREFUSED)
		case "/redirect":
			http.Redirect(w, r, r.URL.RawQuery, http.StatusSeeOther)
		}
	})}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(n) })
	t.Cleanup(func() { require.NoError(t, server.Close()); serving.Wait() })
	return n
}

// post makes the requests in order, and returns only the last error, as a client that retries does.
func (n *network) post(ctx context.Context, urls ...string) (last error) {
	for _, address := range urls {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, nil)
		if err != nil {
			return err
		}
		var response *http.Response
		if response, last = n.Do(request); last == nil {
			last = response.Body.Close()
		}
	}
	return last
}

func newGuard(t *testing.T) *idem.Guard {
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return g
}

// outcomeOf returns what work that fails does to its key.
func outcomeOf(ctx context.Context, t *testing.T, g *idem.Guard, id string, work func(context.Context) error, opts ...idem.CallOption) idem.Outcome {
	res, err := idem.Do(ctx, g, idem.Key{Scope: "do", ID: id}, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
		return 0, work(ctx)
	}, opts...)
	require.Error(t, err)
	switch {
	case res.Record.State == idem.Failed:
		return permanent
	case res.Record.State == idem.Interrupted && !res.Record.Resume:
		return unknown
	}
	return nothing
}

func TestRequestsDecideTheOutcome(t *testing.T) {
	plain := errors.New("plain")
	joined := func(other error) func(error) error { return func(err error) error { return errors.Join(err, other) } }
	instead := func(other error) func(error) error { return func(error) error { return other } }
	always := func(o idem.Outcome) idem.CallOption {
		return idem.WithClassifier(func(error) idem.Outcome { return o })
	}
	deferring := idem.WithClassifier(func(err error) idem.Outcome { return idem.Classify(fmt.Errorf("own: %w", err)) })
	retried, hangs := []string{"http://a/stop", "http://a/"}, []string{"http://hangs/"}
	alert := &url.Error{Op: "Post", URL: hangs[0], Err: &net.OpError{Op: "remote error", Err: plain}}

	for name, c := range map[string]struct {
		urls   []string
		change func(error) error
		option idem.CallOption
		want   idem.Outcome
	}{
		"refused":                  {urls: []string{"http://refuses/", "http://refuses/"}, want: nothing},
		"refused after an answer":  {urls: retried, want: unknown},
		"refused, port in the URL": {urls: []string{"http://a/stop", "http://a:80/"}, want: unknown},
		"refused after a loss":     {urls: []string{"http://a/lose", "http://refuses/"}, want: unknown},
		"refused by a second host": {urls: []string{"http://a/", "http://a/", "http://refuses/", "http://refuses/"}, want: nothing},
		"refused, bare error":      {urls: retried, change: errors.Unwrap, want: unknown},

		"dial hangs":                  {urls: hangs, want: nothing},
		"dial hangs after an answer":  {urls: []string{"http://a/", "http://hangs/"}, want: unknown},
		"dial hangs after a redirect": {urls: []string{"http://a/redirect?http://hangs/"}, want: unknown},
		"TLS alert":                   {urls: hangs, change: instead(alert), want: nothing},
		"reset of an unseen request":  {urls: hangs, change: instead(errReset), want: unknown},
		"timeout of other work":       {urls: hangs, change: instead(context.DeadlineExceeded), want: unknown},
		"timeout of an unseen client": {change: instead(posted(context.DeadlineExceeded)), want: unknown},

		"unseen client after a refusal": {
			urls: []string{"http://refuses/"}, change: instead(posted(context.DeadlineExceeded)), want: unknown,
		},

		"empty URL":             {urls: []string{""}, want: nothing},
		"mistyped scheme":       {urls: []string{"htps://a/"}, want: nothing},
		"no host":               {urls: []string{"http:///charge"}, want: nothing},
		"redirect to a bad URL": {urls: []string{"http://a/redirect?app://paid"}, want: unknown},

		"own error after a loss":     {urls: []string{"http://a/lose"}, change: instead(plain), want: nothing},
		"malformed URL after a loss": {urls: []string{"http://a/lose", "http://a b/"}, want: nothing},
		"store's dial after a loss": {
			urls: []string{"http://a/lose", "http://refuses/"}, want: nothing,
			change: func(err error) error { return fmt.Errorf("%w: %w", idem.ErrUnavailable, err) },
		},

		"marked Retryable":    {urls: retried, change: idem.Retryable, want: nothing},
		"marked Permanent":    {urls: retried, change: idem.Permanent, want: permanent},
		"marked Unknown":      {urls: hangs, change: idem.Unknown, want: unknown},
		"mark of a transport": {urls: hangs, change: instead(posted(idem.Unknown(plain))), want: unknown},

		"unsent and plain":       {urls: hangs, change: joined(plain), want: nothing},
		"unsent and timeout":     {urls: hangs, change: joined(context.DeadlineExceeded), want: unknown},
		"unsent and end of file": {urls: hangs, change: joined(io.EOF), want: unknown},
		"retried and Retryable":  {urls: retried, change: joined(idem.Retryable(plain)), want: unknown},

		"classifier: harmless":       {urls: retried, option: always(nothing), want: nothing},
		"classifier: always unknown": {urls: hangs, option: always(unknown), want: unknown},
		"classifier: defers, sent":   {urls: retried, option: deferring, want: unknown},
		"classifier: defers, unsent": {urls: hangs, option: deferring, want: nothing},
		"own kind":                   {urls: retried, option: idem.WithKind("payment"), want: unknown},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNetwork(t)
			var opts []idem.CallOption
			if c.option != nil {
				opts = append(opts, c.option)
			}
			require.Equal(t, c.want, outcomeOf(t.Context(), t, newGuard(t), "1", func(ctx context.Context) error {
				err := n.post(ctx, c.urls...)
				if c.change != nil {
					err = c.change(err)
				}
				return err
			}, opts...))
		})
	}
}

func TestEventsThatDriftNeverRelease(t *testing.T) {
	refused := &url.Error{Op: "Post", URL: "https://a/", Err: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}}
	answered := func(trace *httptrace.ClientTrace) {
		trace.GotConn(httptrace.GotConnInfo{})
		trace.GotFirstResponseByte()
	}
	for name, events := range map[string]func(*httptrace.ClientTrace){
		"a connection came unasked": func(trace *httptrace.ClientTrace) {
			answered(trace)
			trace.GetConn("a:443")
		},
		"a sibling asked last": func(trace *httptrace.ClientTrace) {
			trace.GetConn("a:443")
			trace.GetConn("b:443")
			answered(trace)
			answered(trace)
			trace.GetConn("a:443")
			trace.GetConn("c:443")
		},
		"a proxy went down": func(trace *httptrace.ClientTrace) {
			trace.GetConn("proxy:3128")
			answered(trace)
			trace.GetConn("proxy:3128")
		},
		"too many hosts to remember": func(trace *httptrace.ClientTrace) {
			for i := range 1000 {
				trace.GetConn(fmt.Sprint("host", i, ":443"))
				answered(trace)
			}
			trace.GetConn("a:443")
			answered(trace)
			trace.GetConn("a:443")
		},
	} {
		require.Equal(t, unknown, outcomeOf(t.Context(), t, newGuard(t), "1", func(ctx context.Context) error {
			events(httptrace.ContextClientTrace(ctx))
			return refused
		}), name)
	}
}

func TestCauseOfTheContextIsNoProof(t *testing.T) {
	n := newNetwork(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	require.Equal(t, unknown, outcomeOf(ctx, t, newGuard(t), "1", func(context.Context) error {
		cancel(n.post(t.Context(), "htps://a/")) // the error of a sibling
		return posted(context.Cause(ctx))
	}))
}

func TestFinishedStepResetsTheTrace(t *testing.T) {
	for url, want := range map[string]idem.Outcome{"http://a/stop": nothing, "http://a/lose": unknown} {
		n := newNetwork(t)
		require.Equal(t, want, outcomeOf(t.Context(), t, newGuard(t), "1", func(ctx context.Context) error {
			attempt, _ := idem.AttemptFrom(ctx)
			_, _ = idem.Step(ctx, attempt, "reserve", func(ctx context.Context) (int, error) { return 0, n.post(ctx, url) })
			n.down.Store("a:80", syscall.ECONNREFUSED)
			return n.post(ctx, "http://a/")
		}), url)
	}
}

func TestStepDoesNotHideARequestInFlight(t *testing.T) {
	n := newNetwork(t)
	require.Equal(t, unknown, outcomeOf(t.Context(), t, newGuard(t), "1", func(ctx context.Context) error {
		attempt, _ := idem.AttemptFrom(ctx)
		require.Error(t, n.post(ctx, "http://a/lose"))
		_, _ = idem.Step(ctx, attempt, "log", func(context.Context) (int, error) { return 0, nil })
		n.down.Store("a:80", os.ErrDeadlineExceeded)
		return n.post(ctx, "http://a/")
	}))
}

func TestOnlyTheInnermostAttemptSeesARequest(t *testing.T) {
	g, n := newGuard(t), newNetwork(t)
	var calls atomic.Int64
	nested := func(id string, work func(context.Context) error) func(context.Context) error {
		return func(ctx context.Context) error {
			own := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { calls.Add(1) }}
			_, err := idem.Do(httptrace.WithClientTrace(ctx, own), g, idem.Key{Scope: "inner", ID: id}, nil,
				func(ctx context.Context, _ *idem.Attempt) (int, error) { return 0, work(ctx) })
			return err
		}
	}
	job := func(prefix string, own ...string) func(context.Context) error {
		return func(ctx context.Context) error {
			var items sync.WaitGroup
			for i := range 8 {
				id := fmt.Sprint(prefix, i)
				items.Go(func() {
					_ = nested(id, nested(id+"-step", func(ctx context.Context) error { return n.post(ctx, "http://a/lose") }))(ctx)
				})
			}
			_ = n.post(ctx, own...)
			items.Wait()
			return n.post(ctx, "http://refuses/")
		}
	}
	require.Equal(t, nothing, outcomeOf(t.Context(), t, g, "only items", job("a")))
	require.EqualValues(t, 16, calls.Load(), "each of the program's two traces gets the calls")
	require.Equal(t, unknown, outcomeOf(t.Context(), t, g, "a request too", job("b", "http://a/lose")))
}

func TestTransactionsAndAdaptersHaveNoTrace(t *testing.T) {
	commit := func(_ context.Context, end idem.Record) (idem.Record, error) { return end, nil }
	for _, option := range []idem.CallOption{idem.WithCommit(commit), idem.WithKind("http"), idem.WithKind("rpc")} {
		outcomeOf(t.Context(), t, newGuard(t), "1", func(ctx context.Context) error {
			require.Nil(t, httptrace.ContextClientTrace(ctx))
			return errors.New("plain")
		}, option)
	}
}
