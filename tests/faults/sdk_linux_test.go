package faults

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

// sdks are the columns of the tables below.
var sdks = [...]struct {
	name  string
	build sdk
}{
	{"net-http", netHTTP},
	{"oauth2", oauthOutside},
	{"oauth2 inside", oauthInside},
	{"retryablehttp", retryableHTTP},
	{"retryablehttp over oauth2", oauthRetrying},
	{"Stripe", stripeSDK},
	{"AWS", awsSDK},
}

// cell is what becomes of a key whose first call meets a fault.
type cell struct {
	first  outcome
	during int // effects of the first call; more than one come from the SDK's own retries
	later  int // effects of two more calls, after the repair
}

var (
	// free is right if nothing was done: the next call does the work.
	free = cell{released, 0, 1}
	// stuck is a limit of the rules: the key is blocked although nothing was done.
	stuck = cell{interrupted, 0, 0}
	// twice is a limit too: the next call does the work again.
	twice = cell{released, 1, 1}
)

// held is right after n effects: no later call adds one.
func held(n int) cell { return cell{interrupted, n, 0} }

// cells has a cell for each of sdks.
type cells [len(sdks)]cell

func each(c cell) cells { return cells{c, c, c, c, c, c, c} }

type row struct {
	fault fault
	want  cells
}

var (
	offline      = fault{name: "offline", phase: dialing}
	dialTimeout  = fault{name: "dial timeout", phase: dialing, timeout: true}
	dialDeadline = fault{name: "deadline in the dial", phase: dialing, timeout: true, impatient: true}

	death         = fault{name: "death", phase: responding, respond: die}
	deathAfter504 = fault{name: "death after a 504", phase: responding, respond: dieAfter504}
	headerCut     = fault{name: "cut header", phase: responding, respond: cutHeader}
	bodyCut       = fault{name: "cut body", phase: responding, respond: cutBody}

	toDeadPort   = fault{name: "redirect to a dead port", phase: responding, respond: redirectToDeadPort}
	toSilentHost = fault{name: "redirect to a host that hangs", phase: responding, respond: redirectToDeadPort, timeout: true}
	toApp        = fault{name: "redirect to a URL that is not HTTP", phase: responding, respond: redirectToApp}

	expiredToken = fault{name: "expired token", phase: responding, expired: true}
	wrongScheme  = fault{name: "URL with a wrong scheme", phase: responding, badURL: "htp://"}
	noScheme     = fault{name: "URL without a scheme", phase: responding, badURL: "//"}
	malformedURL = fault{name: "malformed URL", phase: responding, badURL: "://"}
)

func TestSDKsUnderDo(t *testing.T) {
	for _, r := range []row{
		{offline, each(free)},
		// Once the attempt has connected to the token server, a timeout or a bad URL may follow a
		// redirect. AWS replaces the *url.Error with the error of an ended context.
		{dialTimeout, cells{free, free, stuck, free, free, free, free}},
		{dialDeadline, cells{free, free, stuck, free, free, free, stuck}},
		{wrongScheme, cells{free, free, stuck, free, free, free, free}},
		{noScheme, cells{free, free, stuck, free, free, free, free}},
		{malformedURL, each(free)},
		{expiredToken, each(free)},

		{death, each(held(1))},
		{headerCut, cells{held(1), held(1), held(1), held(5), held(5), held(3), held(3)}},
		{bodyCut, cells{held(1), held(1), held(1), held(1), held(1), held(3), held(1)}},
		// Without a retry, the function reports the status as an error of its own.
		{deathAfter504, cells{twice, twice, twice, held(1), held(1), held(1), held(1)}},
		// One redirect to a dead port looks like a read before a refused connection. AWS follows no
		// redirect of a POST, and reports the status as a plain error.
		{toDeadPort, cells{twice, twice, twice, held(5), held(5), held(3), twice}},
		{toSilentHost, cells{held(1), held(1), held(1), held(5), held(5), held(3), twice}},
		{toApp, cells{held(1), held(1), held(1), held(1), held(1), held(1), twice}},
	} {
		r.run(t, func(ctx context.Context, work func(context.Context) error) error { return work(ctx) })
	}
}

func TestSDKsUnderSend(t *testing.T) {
	for _, r := range []row{
		// Without oauth2, the request is sent and gets a 401, which the function has to mark.
		{expiredToken, cells{stuck, free, free, stuck, free, stuck, stuck}},
		{wrongScheme, cells{free, free, stuck, free, free, free, free}},
		{noScheme, cells{free, free, stuck, free, free, free, free}},
		// AWS reports this one without a *url.Error.
		{malformedURL, cells{free, free, free, free, free, free, stuck}},
	} {
		r.run(t, func(ctx context.Context, work func(context.Context) error) error {
			_, err := idemhttp.Send(ctx, func(ctx context.Context) (bool, error) { return true, work(ctx) })
			return err
		})
	}
}

// run lets one call of each SDK meet the fault, and repeats it twice after the repair.
func (r row) run(t *testing.T, around func(context.Context, func(context.Context) error) error) {
	for i, sdk := range sdks {
		t.Run(r.fault.name+"/"+sdk.name, func(t *testing.T) {
			s := newSite(t, r.fault)
			serveAPI(s)
			good := sdk.build(s, "http://"+s.front.address)
			work := good
			if r.fault.badURL != "" {
				work = sdk.build(s, r.fault.badURL+s.front.address)
			}
			call := guarded(t, s, func(ctx context.Context) error { return around(ctx, work) })

			s.broken.Store(true)
			got := cell{first: call()}
			got.during = s.effects()
			s.repair()
			work = good
			later := []outcome{call(), call()}
			got.later = s.effects() - got.during

			t.Logf("cell: %+v", got)
			require.Equal(t, r.want[i], got)
			if got.first == released {
				require.Equal(t, []outcome{completed, completed}, later)
			} else {
				require.Equal(t, []outcome{interrupted, interrupted}, later)
			}
		})
	}
}

// serveAPI starts a server on which every authorized request is an effect. Until the repair, each
// of them meets the fault, so that no retry of an SDK succeeds.
func serveAPI(s *site) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if s.broken.Load() && s.fault.expired {
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = io.WriteString(w, `{"__type":"ExpiredToken","error":{"code":"api_key_expired"}}`)
			return
		}
		s.charges.Add(1)
		if s.broken.Load() && s.fault.respond != nil {
			s.fault.respond(s, w)
			return
		}
		_, _ = io.WriteString(w, "{}")
	}))
	s.t.Cleanup(server.Close)
	s.relayTo(server.Listener.Addr())
}

func die(s *site, w http.ResponseWriter) {
	s.down.Store(true)
	abort(s, w)
}

func dieAfter504(s *site, w http.ResponseWriter) {
	s.down.Store(true)
	w.Header().Set("Connection", "close")
	gatewayTimeout(s, w)
}

func cutHeader(s *site, w http.ResponseWriter) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		s.t.Errorf("take over the connection: %v", err)
		return
	}
	_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Le")
	_ = conn.Close()
}

func redirectToApp(_ *site, w http.ResponseWriter) {
	w.Header().Set("Location", "shop://receipt")
	w.WriteHeader(http.StatusSeeOther)
}
