package idemhttp_test

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// answerWith returns a handler that sends the header and body.
func answerWith(header http.Header, body []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		maps.Copy(w.Header(), header)
		_, _ = w.Write(body)
	}
}

// replayOf sends a request twice, and returns the replay.
func replayOf(t *testing.T, guard *idem.Guard, handler http.HandlerFunc, opts ...idemhttp.Option) answer {
	t.Helper()
	delivery{opts: opts}.send(t, guard, handler)
	again := delivery{opts: opts}.send(t, guard, handler)
	require.Equal(t, idemhttp.StatusReplayed, again.said())
	return again
}

func TestReplayedHeaders(t *testing.T) {
	t.Parallel()
	for name, replayed := range map[string]bool{
		"X-Order-Id": true, "Upload-Offset": true, "x-lower-case": true, "ETag": true, "X-Request-Id": true,
		"Lock-Token": true, "lock-token": true, // by StoreHeaders
		"X-Csrf-Token": false, "X-Apikey": false, "Client-Secret": false, "X-Oauth-Scopes": false, "Mcp-Session-Id": false,
		"X-Password": false, "X-Amz-Credential": false, "Cookie": false, "X-Jwt": false, "X-Csrf": false, "X-Xsrf": false,
		"Set-Cookie": false, "set-cookie": false, "Access-Control-Allow-Origin": false, "access-control-max-age": false,
		"Date": false, "Upgrade": false, "X-Hop": false, "X-Sum": false, http.TrailerPrefix + "X-Late": false, "": false,
	} {
		header := http.Header{name: {"a", "b"}, "Connection": {"close, x-hop"}, "Trailer": {"X-Sum"}, "X-Sum": {"a", "b"}}
		for _, held := range []int{1, 100} { // in chunks, and in the record
			again := replayOf(t, newGuard(t), answerWith(header, []byte("body")), idemhttp.StoreHeaders("Lock-Token"), idemhttp.MaxResponse(held))
			require.Equal(t, "body", again.body, name)
			if replayed {
				require.Equal(t, header[name], again.header[name], name)
			} else {
				require.NotContains(t, again.header, name)
			}
		}
	}
}

func TestReplayAppliesOnlyTheHandlersChangesToOuterHeaders(t *testing.T) {
	t.Parallel()
	h := protect(t, newGuard(t), func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Add("X-Added", "handler")
		w.Header().Set("X-Replaced", "handler")
		w.Header().Del("X-Removed")
	})
	for n := range 2 {
		w, r, outer := httptest.NewRecorder(), withoutLength(t, "", ""), strconv.Itoa(n)
		for _, name := range []string{"X-Request-Id", "X-Added", "X-Replaced", "X-Removed"} {
			w.Header().Set(name, outer)
		}
		h.ServeHTTP(w, r)
		require.Equal(t, []string{outer}, w.Header()["X-Request-Id"])
		require.Equal(t, []string{outer, "handler"}, w.Header()["X-Added"])
		require.Equal(t, []string{"handler"}, w.Header()["X-Replaced"])
		require.Empty(t, w.Header()["X-Removed"])
	}
}

func TestResponseWithoutItsBodyStoresOnlyListedHeaders(t *testing.T) {
	t.Parallel()
	header := http.Header{"Content-Type": {"text/plain"}, "Location": {"/1"}, "X-Listed": {"1"}, "X-Password": {"1"}}
	for name, opts := range map[string]options{
		"withheld":        {idemhttp.StoreBody(idemhttp.Never)},
		"withheld, large": {idemhttp.StoreBody(idemhttp.Never), idemhttp.MaxResponse(1)},
		"too large":       {idemhttp.MaxStored(1), idemhttp.MaxResponse(1)},
	} {
		guard := newGuard(t)
		replayOf(t, guard, answerWith(header, []byte("body")), append(opts, idemhttp.StoreHeaders("X-Listed"))...)
		rec, err := guard.Store().Get(t.Context(), idem.Key{Scope: "test", ID: "k"})
		require.NoError(t, err)
		var stored idemhttp.Response
		require.NoError(t, stored.UnmarshalBinary(rec.Value))
		require.Equal(t, http.Header{"Content-Type": {"text/plain"}, "Location": {"/1"}, "X-Listed": {"1"}}, stored.Header, name)
	}
}

func TestOtherHeadersDoNotDisplaceTheLargestBody(t *testing.T) {
	t.Parallel()
	const largest = idem.MaxValueBytes - 64<<10
	header := http.Header{"Location": {"/1"}, "X-Debug": {strings.Repeat("x", 64<<10)}}
	again := replayOf(t, newGuard(t), answerWith(header, make([]byte, largest)), idemhttp.MaxResponse(largest))
	require.Equal(t, http.StatusOK, again.status)
	require.Len(t, again.body, largest)
	require.Equal(t, "/1", again.header.Get("Location"))
}

func TestDecodedReplayHasNoDigestOfTheEncodedBody(t *testing.T) {
	t.Parallel()
	header := http.Header{"Content-Encoding": {"gzip"}, "Content-Md5": {"1"}, "Digest": {"md5=1"}, "X-Order-Id": {"7"}}
	server := serve(t, newGuard(t), answerWith(header, gzipped(t)))
	post(t, server, "/", "k", "{}", "Accept-Encoding", "gzip")
	again := post(t, server, "/", "k", "{}", "Accept-Encoding", "identity")
	require.Equal(t, "7", again.header.Get("X-Order-Id"))
	for _, name := range []string{"Content-Encoding", "Content-Md5", "Digest"} {
		require.NotContains(t, again.header, name)
	}
}
