// Package doubleclick submits a form behind token.Protect as a browser does on a double click: it
// drops the first request, and sends the form again.
package doubleclick

import (
	"bytes"
	"context"
	"fmt"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/token"
)

// Router serves POST /orders with order, behind the middleware protect.
type Router func(protect func(http.Handler) http.Handler, order http.Handler) http.Handler

// moment is the time of the second click.
type moment string

const (
	beforeConsume moment = "before Consume"
	beforeWrite   moment = "before the store writes"
	afterWrite    moment = "before the store answers"
	afterConsume  moment = "after Consume"
)

// Run clicks at each moment, with and without an upload and http.TimeoutHandler, and expects one
// order each time. The test must not be parallel.
func Run(t *testing.T, router Router) {
	for _, at := range []moment{beforeConsume, beforeWrite, afterWrite, afterConsume} {
		for _, timeout := range []bool{false, true} {
			for _, upload := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s,timeout=%t,upload=%t", at, timeout, upload), func(t *testing.T) {
					s := &shop{Store: idem.NewMemoryStore(idem.MemoryConfig{}), at: at, timeout: timeout, upload: upload}
					s.run(t, router)
				})
			}
		}
	}
}

// shop is the service of one case, and its store.
type shop struct {
	idem.Store
	at              moment
	timeout, upload bool

	hangUp func() // drops the first request, and waits until the server has noticed
	orders atomic.Int32
}

func (s *shop) reach(at moment) {
	if at == s.at {
		s.hangUp()
	}
}

// Swap reports a cancellation in place of its answer, as a server's client does.
func (s *shop) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	s.reach(beforeWrite)
	rec, err := s.Store.Swap(ctx, version, rec)
	s.reach(afterWrite)
	if ctx.Err() != nil {
		return idem.Record{}, ctx.Err()
	}
	return rec, err
}

func (s *shop) subject(r *http.Request) (string, error) {
	if s.at == beforeConsume {
		_ = r.ParseMultipartForm(1) // the server notices a disconnect only after the body
	}
	s.reach(beforeConsume)
	return "ada", nil
}

func (s *shop) order(_ http.ResponseWriter, r *http.Request) {
	s.reach(afterConsume)
	_ = r.ParseMultipartForm(1) // a failure leaves no item
	if r.Context().Err() == nil && r.PostFormValue("item") == "book" {
		s.orders.Add(1)
	}
}

func (s *shop) run(t *testing.T, router Router) {
	uploads := t.TempDir()
	t.Setenv("TMPDIR", uploads)
	tokens, err := token.New(s, "order-form")
	check(t, err)
	issued, err := tokens.Issue(t.Context(), "ada")
	check(t, err)

	// Behind http.TimeoutHandler, a handler outlives its connection.
	started, finished := make(chan context.Context, 2), make(chan struct{}, 2)
	protect := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			started <- r.Context()
			tokens.Protect(s.subject)(next).ServeHTTP(w, r)
			if r.MultipartForm != nil { // the server cannot do this for a router's copy of its request
				_ = r.MultipartForm.RemoveAll()
			}
			finished <- struct{}{}
		})
	}
	handler := router(protect, http.HandlerFunc(s.order))
	if s.timeout {
		handler = http.TimeoutHandler(handler, time.Minute, "")
	}
	server := httptest.NewUnstartedServer(handler)
	closed := whenClosed(server.Config)
	first, drop := context.WithCancel(t.Context())
	defer drop()
	s.hangUp = sync.OnceFunc(func() {
		drop()
		<-(<-started).Done()
		if s.timeout {
			<-closed
		}
	})
	server.Start()
	defer server.Close()

	_, err = server.Client().Do(s.request(first, t, server.URL, issued.Value))
	if err == nil {
		t.Fatal("the first request was not dropped")
	}
	<-finished
	second, err := server.Client().Do(s.request(t.Context(), t, server.URL, issued.Value))
	check(t, err)
	check(t, second.Body.Close())
	<-finished

	want := http.StatusConflict
	if s.at == beforeConsume {
		want = http.StatusOK
	}
	left, err := os.ReadDir(uploads)
	check(t, err)
	if s.orders.Load() != 1 || second.StatusCode != want || len(left) != 0 {
		t.Errorf("got %d orders, status %d and %d files, want 1, %d and 0", s.orders.Load(), second.StatusCode, len(left), want)
	}
}

// whenClosed returns a channel that is closed with the first of the server's connections.
func whenClosed(server *http.Server) <-chan struct{} {
	closed := make(chan struct{})
	notify := sync.OnceFunc(func() { close(closed) })
	server.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			notify()
		}
	}
	return closed
}

func (s *shop) request(ctx context.Context, t *testing.T, address, value string) *http.Request {
	body := bytes.NewBufferString(url.Values{token.FormField: {value}, "item": {"book"}}.Encode())
	contentType := "application/x-www-form-urlencoded"
	if s.upload {
		body.Reset()
		form := multipart.NewWriter(body)
		check(t, form.WriteField(token.FormField, value))
		check(t, form.WriteField("item", "book"))
		file, err := form.CreateFormFile("cover", "cover.png")
		check(t, err)
		_, err = file.Write(make([]byte, 100))
		check(t, err)
		check(t, form.Close())
		contentType = form.FormDataContentType()
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, address+"/orders", body)
	check(t, err)
	r.Header.Set("Content-Type", contentType)
	return r
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
