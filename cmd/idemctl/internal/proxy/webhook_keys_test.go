package proxy

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

const senderRoutes = `
credentials: none
routes:
  POST /hooks/whatsapp:
    webhook: true
    scope: whatsapp
    key-fields:
      - entry[0].changes[0].value.messages[0].id | entry[0].changes[0].value.statuses[0].id
      - entry[0].changes[0].value.statuses[0].status?
      - entry[0].changes[0].value.statuses[0].recipient_participant_id?
    key: optional
  POST /hooks/wechat:
    webhook: true
    scope: wechat
    key-fields: [FromUserName, CreateTime, "MsgId|MsgID?", "Event?", "EventKey?"]
    compare-fields: [MsgType, MsgId, MsgID, Event, EventKey]
    key: optional
  POST /hooks/telegram/{bot}:
    webhook: true
    scope: telegram
    key-fields: ["path:bot", update_id, "format:json"]
  POST /hooks/batch:
    webhook: true
    scope: batch
    key-fields: body:sha256
`

// Each request is another event, although it shares an id with its neighbor.
func TestSendersWithCompositeKeys(t *testing.T) {
	t.Parallel()
	upstream := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	t.Cleanup(upstream.Close)
	c, err := Parse("f", strings.NewReader("to: "+upstream.URL+senderRoutes))
	require.NoError(t, err)
	require.NoError(t, c.Validate())
	base := serve(t, newGuard(t), c)
	whatsapp := func(value string) string { return `{"entry":[{"changes":[{"value":{` + value + `}}]}]}` }
	wechat := func(rest string) string {
		return "<xml><FromUserName>u</FromUserName><CreateTime>1</CreateTime>" + rest + "</xml>"
	}
	for _, want := range []idemhttp.Status{idemhttp.StatusExecuted, idemhttp.StatusReplayed} {
		for _, e := range []struct{ path, body string }{
			{"whatsapp", whatsapp(`"messages":[{"id":"w"}]`)},
			{"whatsapp", whatsapp(`"statuses":[{"id":"w","status":"sent"}]`)},
			{"whatsapp", whatsapp(`"statuses":[{"id":"w","status":"read"}]`)},
			{"wechat", wechat("<MsgId>1</MsgId>")},
			{"wechat", wechat("<MsgId>2</MsgId>")},
			{"wechat", wechat("<Content><![CDATA[a\x1db]]></Content><MsgId>3</MsgId>")},
			{"wechat", wechat("<Content>a&#x8;b</Content><MsgId>4</MsgId>")},
			{"wechat", wechat("<Event>subscribe</Event>")},
			{"wechat", wechat("<Event>TEMPLATESENDJOBFINISH</Event><MsgID>1</MsgID>")},
			{"wechat", wechat("<Event>TEMPLATESENDJOBFINISH</Event><MsgID>2</MsgID>")},
			{"telegram/shop", `{"update_id":1}`},
			{"telegram/help", `{"update_id":1}`},
			{"batch", `[{"id":"A"}]`},
			{"batch", `[{"id":"A"},{"id":"B"}]`},
		} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, base+"/hooks/"+e.path, strings.NewReader(e.body))
			require.NoError(t, err)
			r.Header.Set("Content-Type", "application/json")
			resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
			require.NoError(t, err)
			require.NoError(t, resp.Body.Close())
			assert.EqualValues(t, want, resp.Header.Get(idemhttp.HeaderStatus), e)
		}
	}
}

func TestKeyWarnings(t *testing.T) {
	t.Parallel()
	for route, want := range map[string]string{
		"/a webhook=true key-fields=events.0.id":             "body:sha256",
		"/a webhook=true key-fields=id|events[0].id?":        "events[0].id is one element",
		"/a webhook=true key-fields=/0/id":                   "body:sha256",
		"/a/{robot} key-fields=path:bot":                     "no parameter {bot}",
		"/a webhook=true key-fields=events.0.id,body:sha256": "",
		"/a webhook=true key-fields=v2.id3,query:a[0]":       "",
		"/a key-fields=events.0.id":                          "",
		"/a/{bot} key-fields=path:bot":                       "",
		"/a/:bot/b key-fields=path:bot":                      "",
	} {
		r, errs := parseRoute(place{}, route)
		require.Empty(t, errs, route)
		assert.Equal(t, want == "", len(r.keyWarnings()) == 0, route)
		assert.Contains(t, fmt.Sprint(r.keyWarnings()), want, route)
	}
}

func TestSuccessFieldSpellings(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"a.0.code", "a[0].code", `$.a[0]["code"]`, "/a/0/code"} {
		var w webhook
		require.NoError(t, w.setField(path+"=0"))
		assert.True(t, w.succeeded(200, []byte(`{"a":[{"code":0}]}`)), path)
		assert.False(t, w.succeeded(200, []byte(`{"a":[{"code":1}]}`)), path)
	}
}

func TestSuccessFieldBesideControlCharacter(t *testing.T) {
	t.Parallel()
	var w webhook
	require.NoError(t, w.setField("return_code=SUCCESS"))
	assert.True(t, w.succeeded(200, []byte("<xml><return_code>SUCCESS</return_code><return_msg>\x1d</return_msg></xml>")))
}
