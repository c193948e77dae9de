package js

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/clients/js"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// payments is a service that knows no keys. It says that a payment has arrived, and answers it when it may.
type payments struct {
	*httptest.Server
	made    atomic.Int64
	arrived chan struct{}
	answer  chan int // a status
}

// newPayments serves a page, too.
func newPayments(t *testing.T, page string) *payments {
	t.Helper()
	s := &payments{arrived: make(chan struct{}), answer: make(chan int)}
	mux := http.NewServeMux()
	mux.Handle("GET /idem.js", js.Handler())
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = io.WriteString(w, page)
	})
	mux.HandleFunc("POST /payments", func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return
		}
		n := s.made.Add(1)
		select {
		case s.arrived <- struct{}{}:
			w.WriteHeader(<-s.answer)
			_, _ = fmt.Fprintf(w, "payment %d", n)
		case <-t.Context().Done(): // one that the test did not wait for
		}
	})
	s.Server = httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s
}

// wait returns when a payment has arrived, which the test then has to answer.
func (s *payments) wait(t *testing.T) {
	t.Helper()
	select {
	case <-s.arrived:
	case <-time.After(time.Minute):
		require.Fail(t, "no payment has arrived")
	}
}

// TestReadme presses the button of the README, with idemctl proxy in front of the service: again after the page was loaded again, in
// another tab, and in a private window.
func TestReadme(t *testing.T) {
	needs.Markdown(t)
	readme, err := os.ReadFile("../../../../clients/js/README.md")
	require.NoError(t, err)
	_, page, _ := strings.Cut(string(readme), "```html\n")
	page, _, _ = strings.Cut(page, "```")
	s := newPayments(t, page)
	proxy := start(t, needs.SocketDir(t), "cmd/idemctl", "proxy", "--db", "idem.db", "--listen", "127.0.0.1:0", "--to", s.URL, "--scope", "shop", "--credentials", "none")
	said := func(text string) string {
		return fmt.Sprintf(`document.getElementById("said")?.textContent === %q`, text)
	}

	first := open(t, proxy.url)
	first.press(t)
	s.wait(t)
	first.do(t, chromedp.Reload())
	first.press(t)
	second := first.open(t, proxy.url)
	second.press(t)
	s.answer <- http.StatusCreated
	first.wait(t, said("payment 1"))
	second.wait(t, said("payment 1"))
	second.press(t)
	second.wait(t, said("payment 1"))
	require.EqualValues(t, 1, s.made.Load())

	private := first.open(t, proxy.url, chromedp.WithNewBrowserContext())
	for n, status := range []int{http.StatusPaymentRequired, http.StatusCreated} { // a refusal is dealt with
		private.press(t)
		s.wait(t)
		s.answer <- status
		private.wait(t, said(fmt.Sprintf("payment %d", n+2)))
	}
}

// TestOtherOrigin pays at a proxy of another origin that is not there at first, and that is killed in the middle of a payment.
func TestOtherOrigin(t *testing.T) {
	s := newPayments(t, `<title>Shop</title>`)
	l, err := net.Listen("tcp", ownHost+":0")
	require.NoError(t, err)
	address, dir := l.Addr().String(), needs.SocketDir(t)
	proxy := func() *program {
		return start(t, dir, "cmd/idemctl", "proxy", "--db", "idem.db", "--listen", address, "--to", s.URL, "--scope", "shop", "--credentials", "none", "--cors-origin", s.URL)
	}
	page := open(t, s.URL)
	pay := func(name string) {
		page.do(t, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`(async () => {
			const { Intents } = await import("/idem.js");
			const intent = await new Intents().begin(%q);
			const said = (response) => response.status + " " + response.headers.get("Idempotency-Status");
			document.title = await intent.fetch("http://%s/payments", { method: "POST" }).then(said, (error) => "open: " + said(error.response));
		})()`, name, address)))
	}

	pay("a")
	conn, err := l.Accept()
	require.NoError(t, err)
	require.NoError(t, conn.Close())
	require.NoError(t, l.Close())
	first := proxy()
	s.wait(t)
	s.answer <- http.StatusCreated
	page.wait(t, `document.title === "201 executed"`)

	pay("b")
	s.wait(t)
	first.kill()
	s.answer <- http.StatusCreated
	proxy()
	page.wait(t, `document.title === "open: 409 interrupted"`)
	require.EqualValues(t, 2, s.made.Load())
}

// TestExpired: what nobody asked for again is removed from the browser.
func TestExpired(t *testing.T) {
	s := newPayments(t, `<title>Shop</title>`)
	page := open(t, s.URL)
	const begin = `(async () => {
		const { Intents } = await import("/idem.js");
		await new Intents({ retention: %d }).begin(%q, { address: "secret" });
		const opening = indexedDB.open("idem");
		opening.onsuccess = () => {
			opening.result.transaction("intents").objectStore("intents").getAllKeys().onsuccess = ({ target }) => {
				document.title = target.result.join();
			};
		};
	})()`
	page.do(t, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(begin, 0, "old")))
	page.wait(t, `document.title === "old"`)
	page.do(t, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(begin, 1000_000, "new")))
	page.wait(t, `document.title === "new"`)
}
