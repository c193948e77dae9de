package idemhttp_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

func TestCookiesOfOuterMiddleware(t *testing.T) {
	steps := map[string]func(outer, own http.ResponseWriter){
		"ann":     func(outer, _ http.ResponseWriter) { outer.Header().Add("Set-Cookie", "session=ann") },
		"bob":     func(outer, _ http.ResponseWriter) { outer.Header().Add("Set-Cookie", "session=bob") },
		"replace": func(outer, _ http.ResponseWriter) { outer.Header().Set("Set-Cookie", "session=new") },
		"revoke":  func(outer, _ http.ResponseWriter) { outer.Header().Del("Set-Cookie") },
		"logout":  func(_, own http.ResponseWriter) { own.Header().Add("Set-Cookie", "session=; Max-Age=0") },
		"delete":  func(_, own http.ResponseWriter) { own.Header().Del("Set-Cookie") },
		"type":    func(_, own http.ResponseWriter) { own.Header().Set("Content-Type", "text/plain") },
		"hints":   func(_, own http.ResponseWriter) { own.WriteHeader(http.StatusEarlyHints) },
		"write":   func(_, own http.ResponseWriter) { _, _ = io.WriteString(own, "ok") },
		"large":   func(_, own http.ResponseWriter) { _, _ = own.Write(make([]byte, 2048)) },
		"flush":   func(_, own http.ResponseWriter) { own.(http.Flusher).Flush() },
	}
	for _, script := range []string{
		"ann", "ann logout", "logout ann", "ann delete", "delete ann", "ann bob ann", "ann logout ann",
		"ann type replace", "ann type revoke", "ann write bob", "ann large bob", "ann flush bob",
		"ann logout hints logout bob", "ann hints delete",
	} {
		t.Run(script, func(t *testing.T) {
			send := func(wrap func(http.Handler) http.Handler) answer {
				server := start(t, http.HandlerFunc(func(outer http.ResponseWriter, r *http.Request) {
					outer.Header().Add("Set-Cookie", "visitor=1")
					wrap(http.HandlerFunc(func(own http.ResponseWriter, _ *http.Request) {
						for step := range strings.FieldsSeq(script) {
							steps[step](outer, own)
						}
					})).ServeHTTP(outer, r)
				}))
				return post(t, server, "/", "k", "{}")
			}
			guard := newGuard(t)
			once, err := idemhttp.New(guard, testScope, idemhttp.MaxResponse(1024))
			require.NoError(t, err)

			unprotected := send(func(h http.Handler) http.Handler { return h })
			first, replay := send(once), send(once)
			require.Equal(t, unprotected.header["Set-Cookie"], first.header["Set-Cookie"])
			require.Equal(t, idemhttp.StatusReplayed, replay.said())
			require.Equal(t, []string{"visitor=1"}, replay.header["Set-Cookie"])
			for record, err := range guard.Store().Scan(t.Context(), idem.Query{}) {
				require.NoError(t, err)
				require.NotContains(t, string(record.Value), "Set-Cookie")
			}
		})
	}
}
