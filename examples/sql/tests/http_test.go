package tests

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/examples/sql/orders"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
)

func tenantScope(r *http.Request) (string, error) { return "orders:" + r.Header.Get("Tenant"), nil }

// serveOrders runs the order service in a victim. Its steps are those of the database, "received" and "answered".
func serveOrders(job victimJob, g *idem.Guard, db *sql.DB, at func(step string) error) error {
	handler, err := orders.Handler(g, db, tenantScope)
	if err != nil {
		return err
	}
	listener, err := net.Listen("unix", job.Socket)
	if err != nil {
		return err
	}
	fmt.Println("listening")
	return http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = at("received")
		handler.ServeHTTP(w, r)
		_ = at("answered")
	}))
}

// onEachShop replaces the table of orders with that of the order service.
func onEachShop(t *testing.T, test func(*testing.T, *database)) {
	onEach(t, func(t *testing.T, d *database) {
		number := map[string]string{"sqlite": "INTEGER", "mysql": "INTEGER AUTO_INCREMENT", "pgx": "SERIAL"}[d.driver]
		d.exec("DROP TABLE orders")
		d.exec("CREATE TABLE orders (number " + number + " PRIMARY KEY, item VARCHAR(64))")
		test(t, d.hooked(func(string) error { return nil })) // which translates the placeholder
	})
}

func orderRequest(tenant, key, item string) *http.Request {
	r := httptest.NewRequest("POST", "http://shop/orders", strings.NewReader(`{"item": "`+item+`"}`))
	r.RequestURI = ""
	r.Header.Set("Tenant", tenant)
	r.Header.Set(idemhttp.HeaderKey, key)
	return r
}

func (d *database) post(g *idem.Guard, tenant, key, item string) *httptest.ResponseRecorder {
	handler, err := orders.Handler(g, d.DB, tenantScope)
	require.NoError(d.t, err)
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, orderRequest(tenant, key, item))
	return w
}

// requireOrder requires that a request gets the only order for its item, and returns the response's body.
func (d *database) requireOrder(g *idem.Guard, tenant, key, item string) string {
	d.t.Helper()
	w, rows := d.post(g, tenant, key, item), "orders WHERE item = '"+item+"'"
	require.Equal(d.t, http.StatusOK, w.Code, "%s: %s", item, w.Body)
	require.Equal(d.t, 1, d.count(rows), item)
	require.JSONEq(d.t, fmt.Sprintf(`{"number": %d}`, d.number("SELECT number FROM "+rows)), w.Body.String(), item)
	return w.Body.String()
}

// send returns the body of a victim's response, or "" if it died first.
func send(socket string, r *http.Request) string {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return ""
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return ""
	}
	return string(body)
}

func TestTortureKillBehindMiddleware(t *testing.T) {
	onEachShop(t, func(t *testing.T, d *database) {
		other, sockets, n := host(t), needs.SocketDir(t), 0
		torture.Rounds(t, torture.Size(3, 1), func(t *testing.T, random *rand.Rand) {
			file := filepath.Join(t.TempDir(), "idem.db")
			for _, step := range []struct {
				at     string
				within time.Duration
			}{
				{at: "begin"}, {at: "INSERT INTO idem_markers"}, {at: "INSERT INTO orders"}, {at: "UPDATE idem_markers"},
				{at: "commit"}, {at: "committed"}, {at: "answered"},
				{"received", 5 * time.Millisecond},  // while either layer claims its key
				{"commit", 2 * time.Millisecond},    // during the commit
				{"committed", 2 * time.Millisecond}, // while either layer stores its result
				{"answered", 5 * time.Millisecond},  // while the response is sent
			} {
				for _, elsewhereFirst := range []bool{false, true} {
					n++
					id, answer := fmt.Sprint("o", n), ""
					job := victimJob{Driver: d.driver, Address: d.address, File: file, At: step.at, Socket: filepath.Join(sockets, id)}
					if step.within > 0 {
						job.Delay = time.Duration(1 + random.Int64N(int64(step.within)))
					}
					kill(t, job, func() { answer = send(job.Socket, orderRequest("ann", id, id)) })
					g := hostAt(t, file)
					if elsewhereFirst {
						d.requireOrder(other, "ann", id, id)
					}
					if step.at == "committed" {
						require.Equal(t, http.StatusUnprocessableEntity, d.post(g, "ann", id, "another").Code)
					}
					require.Contains(t, []string{"", d.requireOrder(g, "ann", id, id)}, answer, step)
					d.requireOrder(other, "ann", id, id)
					require.NoError(t, g.Close())
				}
			}
			require.Equal(t, n, d.count("orders"))
			for rec, err := range hostAt(t, file).Store().Scan(t.Context(), idem.Query{}) {
				require.NoError(t, err)
				require.False(t, rec.Unresolved(), rec.Key)
			}
		})
	})
}

func TestDatabaseErrorBehindMiddleware(t *testing.T) {
	onEachShop(t, func(t *testing.T, d *database) {
		g := host(t)
		for _, from := range []string{"SELECT", "begin", "INSERT INTO idem_markers", "INSERT INTO orders", "UPDATE idem_markers", "commit", "committed"} {
			for _, cause := range []error{assert.AnError, context.DeadlineExceeded} {
				var down atomic.Bool
				failing := d.hooked(func(step string) error {
					if strings.HasPrefix(step, from) || down.Load() {
						down.Store(true)
						return cause
					}
					return nil
				})
				id := fmt.Sprintf("%s %T", from, cause)
				require.Equal(t, http.StatusServiceUnavailable, failing.post(g, "ann", id, id).Code, id)
				if from == "committed" {
					require.Equal(t, http.StatusUnprocessableEntity, d.post(g, "ann", id, "another").Code, id)
				}
				d.requireOrder(g, "ann", id, id)
			}
		}
	})
}

func TestKeysBehindMiddleware(t *testing.T) {
	onEachShop(t, func(t *testing.T, d *database) {
		a, b := host(t, idem.WithPolicy(idem.Payments)), host(t)
		d.requireOrder(a, "ann", "k", "book")
		expires, err := http.ParseTime(d.post(a, "ann", "k", "book").Header().Get("Idempotency-Expires"))
		require.NoError(t, err)
		require.WithinDuration(t, expires, time.Unix(d.number("SELECT expires_at FROM idem_markers"), 0), time.Minute)

		d.requireOrder(a, "bob", "k", "lamp")
		for _, g := range []*idem.Guard{a, b} {
			require.Equal(t, http.StatusUnprocessableEntity, d.post(g, "ann", "k", "lamp").Code)
			d.requireOrder(g, "ann", "k", "book")
			d.requireOrder(g, "bob", "k", "lamp")
			for _, status := range []idemhttp.Status{idemhttp.StatusExecuted, idemhttp.StatusReplayed} {
				w := d.post(g, "ann", "declined", "")
				require.Equal(t, http.StatusBadRequest, w.Code)
				require.EqualValues(t, status, w.Header().Get(idemhttp.HeaderStatus))
			}
		}
		require.Equal(t, 2, d.count("orders"))
	})
}
