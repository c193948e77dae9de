package idemhttp_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

func TestLateHeadersOfOuterMiddleware(t *testing.T) {
	steps := map[string]func(outer, own http.ResponseWriter){
		"private": func(outer, _ http.ResponseWriter) { outer.Header().Set("Cache-Control", "private") },
		"vary":    func(outer, _ http.ResponseWriter) { outer.Header().Add("Vary", "Cookie") },
		"unvary":  func(outer, _ http.ResponseWriter) { outer.Header().Del("Vary") },
		"own":     func(_, own http.ResponseWriter) { own.Header().Set("Cache-Control", "no-store") },
		"hints":   func(_, own http.ResponseWriter) { own.WriteHeader(http.StatusEarlyHints) },
		"write":   func(_, own http.ResponseWriter) { _, _ = io.WriteString(own, "ok") },
		"flush":   func(_, own http.ResponseWriter) { _ = http.NewResponseController(own).Flush() },
	}
	for _, script := range []string{
		"private vary", "unvary", "private own", "private write vary", "private flush vary",
		"private hints vary", "vary hints unvary", "private hints own",
	} {
		t.Run(script, func(t *testing.T) {
			send := func(wrap func(http.Handler) http.Handler) answer {
				server := start(t, http.HandlerFunc(func(outer http.ResponseWriter, r *http.Request) {
					outer.Header().Set("Vary", "Origin")
					wrap(http.HandlerFunc(func(own http.ResponseWriter, _ *http.Request) {
						for step := range strings.FieldsSeq(script) {
							steps[step](outer, own)
						}
					})).ServeHTTP(outer, r)
				}))
				return post(t, server, "/", "k", "{}")
			}
			once, err := idemhttp.New(newGuard(t), testScope)
			require.NoError(t, err)

			unprotected := send(func(h http.Handler) http.Handler { return h })
			first, replay := send(once), send(once)
			for _, name := range []string{"Cache-Control", "Vary"} {
				require.Equal(t, unprotected.header[name], first.header[name], name)
			}
			require.Equal(t, idemhttp.StatusReplayed, replay.said())
			require.Equal(t, []string{"Origin"}, replay.header["Vary"])
			require.NotContains(t, replay.header["Cache-Control"], "private")
		})
	}
}
