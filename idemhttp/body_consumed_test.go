package idemhttp_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

const urlencoded = "application/x-www-form-urlencoded"

type sendFunc func(contentType, body string) answer

// afterReading runs test against a service that calls read before the body is compared: from outer
// middleware and from the scope function, over both protocols, with and without a Content-Length.
func afterReading(t *testing.T, read func(*http.Request), test func(*testing.T, sendFunc)) {
	onBoth(t, func(t *testing.T, start func(testing.TB, http.Handler) *httptest.Server) {
		middleware, err := idemhttp.New(newGuard(t), func(r *http.Request) (string, error) {
			if r.URL.Path == "/scope" {
				read(r)
			}
			return "test", nil
		})
		require.NoError(t, err)
		pay := middleware(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, "paid "+r.FormValue("amount"))
		}))
		server := start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/outer" {
				read(r)
			}
			pay.ServeHTTP(w, r)
		}))
		for _, path := range []string{"outer", "scope"} {
			for _, framing := range []string{"sized", "chunked", "continue"} {
				t.Run(path+"-"+framing, func(t *testing.T) {
					test(t, func(contentType, text string) answer {
						body, headers := io.Reader(strings.NewReader(text)), []string{"Content-Type", contentType}
						if framing != "sized" {
							body = io.MultiReader(body)
						}
						if framing == "continue" {
							headers = append(headers, "Expect", "100-continue")
						}
						a, err := try(t.Context(), server, http.MethodPost, "/"+path, path+framing, body, headers...)
						require.NoError(t, err)
						return a
					})
				})
			}
		}
	})
}

func invoiceForm(t *testing.T, amount, invoice string) (contentType, body string) {
	var b strings.Builder
	w := multipart.NewWriter(&b)
	require.NoError(t, w.WriteField("amount", amount))
	file, err := w.CreateFormFile("invoice", "invoice.txt")
	require.NoError(t, err)
	_, err = io.WriteString(file, invoice)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return w.FormDataContentType(), b.String()
}

func parseForm(r *http.Request) { r.PostFormValue("csrf") }

func TestParsedFormIsCompared(t *testing.T) {
	t.Parallel()
	afterReading(t, parseForm, func(t *testing.T, send sendFunc) {
		require.Equal(t, "paid 5", send(urlencoded, "csrf=t&amount=5").body)
		require.Equal(t, idemhttp.StatusReplayed, send(urlencoded, "amount=5&csrf=t").said())
		require.Equal(t, []string{"field amount"}, send(urlencoded, "csrf=t&amount=500").problem(t).Parts)
	})
}

func TestParsedEmptyFormIsCompared(t *testing.T) {
	t.Parallel()
	afterReading(t, parseForm, func(t *testing.T, send sendFunc) {
		require.Equal(t, idemhttp.StatusExecuted, send(urlencoded, "").said())
		require.Equal(t, idemhttp.StatusReplayed, send(urlencoded, "").said())
		require.Equal(t, idemhttp.StatusMismatch, send(urlencoded, "amount=500").said())
	})
}

func TestParsedMultipartIsCompared(t *testing.T) {
	t.Parallel()
	for _, memory := range []int64{0, 1 << 20} {
		t.Run(fmt.Sprint(memory), func(t *testing.T) {
			afterReading(t, func(r *http.Request) { _ = r.ParseMultipartForm(memory) }, func(t *testing.T, send sendFunc) {
				require.Equal(t, "paid 5", send(invoiceForm(t, "5", "a")).body)
				contentType, body := invoiceForm(t, "5", "a")
				require.Equal(t, idemhttp.StatusReplayed, send(contentType, body+strings.Repeat("epilogue", 1000)).said())
				require.Equal(t, []string{"part amount"}, send(invoiceForm(t, "500", "a")).problem(t).Parts)
				require.Equal(t, []string{"part invoice"}, send(invoiceForm(t, "5", "b")).problem(t).Parts)
			})
		})
	}
}

func drain(r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }

// consumers read a JSON body without restoring it.
func consumers() map[string]func(*http.Request) {
	return map[string]func(*http.Request){
		"drained": drain,
		"decoded": func(r *http.Request) { _ = json.NewDecoder(r.Body).Decode(new(struct{})) },
		"partly":  func(r *http.Request) { _, _ = io.CopyN(io.Discard, r.Body, 11) },
		"closed":  func(r *http.Request) { drain(r); _ = r.Body.Close() },
		"limited": func(r *http.Request) {
			r.Body = http.MaxBytesReader(nil, r.Body, 100)
			_, _ = io.CopyN(io.Discard, r.Body, 11)
		},
	}
}

func TestConsumedBodyNeverRunsTwice(t *testing.T) {
	t.Parallel()
	for name, read := range consumers() {
		t.Run(name, func(t *testing.T) {
			afterReading(t, read, func(t *testing.T, send sendFunc) {
				first := send("application/json", `{"amount":5}`)
				if strings.HasSuffix(t.Name(), "sized") { // otherwise the loss may not show
					require.Equal(t, http.StatusInternalServerError, first.status)
				}
				require.NotEqual(t, idemhttp.StatusExecuted, send("application/json", `{"amount":5}`).said())
			})
		})
	}
}

func TestParsedMultipartWithoutFieldsIsNotConsumed(t *testing.T) {
	t.Parallel()
	const contentType = "multipart/form-data; boundary=B"
	afterReading(t, parseForm, func(t *testing.T, send sendFunc) {
		require.Equal(t, idemhttp.StatusExecuted, send(contentType, "--B--\r\n").said())
		require.Equal(t, idemhttp.StatusReplayed, send(contentType, "--B--\r\n").said())
		require.Equal(t, idemhttp.StatusMismatch, send(invoiceForm(t, "5", "a")).said())
	})
}

func TestStreamedMultipartIsConsumed(t *testing.T) {
	t.Parallel()
	stream := func(r *http.Request) {
		require.NoError(t, r.ParseForm())
		parts, err := r.MultipartReader()
		require.NoError(t, err)
		_, err = parts.ReadForm(1 << 20)
		require.NoError(t, err)
	}
	contentType, body := invoiceForm(t, "5", "a")
	got := serveAfter(stream, protect(t, newGuard(t), http.NotFound), "/", contentType, strings.NewReader(body))
	require.Equal(t, http.StatusInternalServerError, got.status)
}

// serveAfter passes a request with the key "k" to read and then to h.
func serveAfter(read func(*http.Request), h http.Handler, target, contentType string, body io.Reader) answer {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, target, body)
	r.Header = http.Header{"Content-Type": {contentType}, idemhttp.HeaderKey: {"k"}}
	read(r)
	h.ServeHTTP(w, r)
	return answer{status: w.Code, header: w.Header(), body: w.Body.String()}
}

func leaveUnread(*http.Request) {}

func TestConsumedBodyClaimsNoKey(t *testing.T) {
	t.Parallel()
	for name, read := range consumers() {
		for _, opts := range []options{
			nil, {idemhttp.FailOpen(true)}, {idemhttp.Webhook(nil)}, {idemhttp.CompareFields("amount")}, {idemhttp.KeyFields("query:id")},
		} {
			var log bytes.Buffer
			guard, runs := newGuard(t), 0
			h := protect(t, guard, receipts(&runs), append(opts, idemhttp.Logger(slog.New(slog.NewTextHandler(&log, nil))))...)
			send := func(read func(*http.Request)) answer {
				return serveAfter(read, h, "/private?id=1", "application/json", strings.NewReader(`{"amount":5}`))
			}
			got := send(read)
			require.Equal(t, http.StatusInternalServerError, got.status, name)
			require.Equal(t, "Request body already consumed", got.problem(t).Title, name)
			require.Zero(t, runs, name)
			require.Zero(t, guard.Counters().StoreError, name)
			require.Equal(t, 1, strings.Count(log.String(), "restore Request.Body"), log.String())
			require.NotContains(t, log.String(), "/private")
			require.Equal(t, idemhttp.StatusExecuted, send(leaveUnread).said(), name)
		}
	}
}

func TestConsumedBodyThatIsNeverComparedRuns(t *testing.T) {
	t.Parallel()
	h := protect(t, newGuard(t), http.NotFound, idemhttp.CompareFields())
	require.Equal(t, idemhttp.StatusExecuted, serveAfter(drain, h, "/", urlencoded, strings.NewReader("a=1")).said())
}

// An older store can have a record of such a request, with the part "consumed body".
func TestRecordOfAConsumedBodyReplays(t *testing.T) {
	t.Parallel()
	guard := newGuard(t)
	parts := idem.Parts{
		{Name: "method", Data: []byte("POST")},
		{Name: "host", Data: []byte("example.com")},
		{Name: "path", Data: []byte("/")},
		{Name: "query"},
		{Name: "consumed body"},
	}
	_, err := idem.Do(t.Context(), guard, idem.Key{Scope: "test", ID: "k"}, parts, func(context.Context, *idem.Attempt) ([]byte, error) {
		return idemhttp.Response{Status: http.StatusCreated, Body: []byte("receipt")}.MarshalBinary()
	}, idem.WithKind("http"))
	require.NoError(t, err)
	h := protect(t, guard, http.NotFound)
	for _, read := range []func(*http.Request){drain, leaveUnread} {
		send := func(target string) answer {
			return serveAfter(read, h, target, "application/json", strings.NewReader(`{"amount":5}`))
		}
		require.Equal(t, "receipt", send("/").body)
		require.Equal(t, []string{"path"}, send("/other").problem(t).Parts)
	}
}

func TestRetryWithAConsumedBodyReplays(t *testing.T) {
	t.Parallel()
	emptied := func(r *http.Request) { r.ContentLength = 0 } // all that an older record shows of a consumed body
	multipartType, multipartBody := invoiceForm(t, "5", "a")
	for name, reads := range map[string][2]func(*http.Request){
		"stored as empty": {emptied, drain}, "stored whole": {leaveUnread, drain},
		"stored parsed": {parseForm, drain},
	} {
		for contentType, body := range map[string]string{
			"application/json": `{"amount":5}`, "text/plain": "5", urlencoded: "amount=5", multipartType: multipartBody,
		} {
			for _, opts := range [][]idemhttp.Option{nil, {idemhttp.IgnoreFields("sign")}} {
				h := protect(t, newGuard(t), http.NotFound, opts...)
				send := func(read func(*http.Request), target string) answer {
					return serveAfter(read, h, target, contentType, strings.NewReader(body))
				}
				require.Equal(t, idemhttp.StatusExecuted, send(reads[0], "/").said(), "%s, %s", name, contentType)
				require.Equal(t, idemhttp.StatusReplayed, send(reads[1], "/").said(), "%s, %s", name, contentType)
				require.Equal(t, []string{"path"}, send(reads[1], "/other").problem(t).Parts, "%s, %s", name, contentType)
			}
		}
	}
}

func TestKeyInAConsumedBodyIsRejected(t *testing.T) {
	t.Parallel()
	skip := func(r *http.Request) { _, _ = io.CopyN(io.Discard, r.Body, 8) }
	for _, missing := range []idemhttp.Missing{idemhttp.Require, idemhttp.Allow} {
		h := protect(t, newGuard(t), func(http.ResponseWriter, *http.Request) { t.Error("the handler ran") },
			idemhttp.KeyFields("id"), idemhttp.MissingKey(missing))
		for name, a := range map[string]answer{
			"sized":          serveAfter(drain, h, "/", "application/json", strings.NewReader(`{"id":1}`)),
			"chunked":        serveAfter(drain, h, "/", "application/json", io.MultiReader(strings.NewReader(`{"id":1}`))),
			"a newline left": serveAfter(skip, h, "/", "text/xml", strings.NewReader("<a></a> \n")),
			"a field left":   serveAfter(skip, h, "/", urlencoded, strings.NewReader("id=1234&amount=5")),
		} {
			require.Equal(t, http.StatusInternalServerError, a.status, name)
			require.Equal(t, "Request body already consumed", a.problem(t).Title, name)
		}
	}
}

func TestKeyOutsideAConsumedBodyProtects(t *testing.T) {
	t.Parallel()
	h := protect(t, newGuard(t), http.NotFound, idemhttp.KeyFields("query:id"), idemhttp.CompareFields())
	for _, want := range []idemhttp.Status{idemhttp.StatusExecuted, idemhttp.StatusReplayed} {
		require.Equal(t, want, serveAfter(drain, h, "/?id=1", "application/json", strings.NewReader("{}")).said())
	}
}

func TestRewrittenBodyIsNotConsumed(t *testing.T) {
	t.Parallel()
	shorten := func(r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			r.Body = io.NopCloser(bytes.NewReader(bytes.TrimSpace(body)))
		}
	}
	afterReading(t, shorten, func(t *testing.T, send sendFunc) {
		require.Equal(t, idemhttp.StatusExecuted, send("application/json", `{"amount":5}  `).said())
		require.Equal(t, []string{"/amount"}, send("application/json", `{"amount":500}  `).problem(t).Parts)
	})
}

func TestEmptyBodyIsNotConsumed(t *testing.T) {
	t.Parallel()
	afterReading(t, parseForm, func(t *testing.T, send sendFunc) {
		require.Equal(t, idemhttp.StatusExecuted, send("application/json", "").said())
		require.Equal(t, idemhttp.StatusReplayed, send("application/json", "").said())
		require.Equal(t, idemhttp.StatusMismatch, send("application/json", `{"amount":5}`).said())
	})
}

func TestParsedFormReplaysARecordWithoutItsFields(t *testing.T) {
	t.Parallel()
	multipartType, multipartBody := invoiceForm(t, "5", "a")
	for _, form := range [][2]string{{urlencoded, "amount=5"}, {urlencoded, ""}, {multipartType, multipartBody}} {
		var upgraded atomic.Bool
		h := protect(t, newGuard(t), http.NotFound)
		server := start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			parseForm(r)
			if !upgraded.Swap(true) { // all that an older record shows of the request
				r.ContentLength, r.PostForm, r.MultipartForm = 0, nil, nil
			}
			h.ServeHTTP(w, r)
		}))
		require.Equal(t, idemhttp.StatusExecuted, post(t, server, "/", "k", form[1], "Content-Type", form[0]).said())
		require.Equal(t, idemhttp.StatusReplayed, post(t, server, "/", "k", form[1], "Content-Type", form[0]).said())
		require.Equal(t, []string{"path"}, post(t, server, "/other", "k", form[1], "Content-Type", form[0]).problem(t).Parts)
	}
}
