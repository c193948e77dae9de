package proxy

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestSignatureImpliesWebhook(t *testing.T) {
	t.Parallel()
	fail := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }
	p := newRig(t, fail, "POST /hook signature=stripe SECRETS key-fields=id")
	for range 2 {
		p.outcome("POST /hook", signedBy("stripe", newSecret, signedEvent, time.Now()), signedEvent)
	}
	require.EqualValues(t, 2, p.forwarded.Load())
	for _, route := range []string{"/a webhook=false signature=stripe SECRETS", "/a signature=stripe SECRETS webhook=false"} {
		_, err := routesConfig(t, route)
		require.ErrorContains(t, err, "remove the setting webhook")
	}
}

func TestVerifiedDetourDoesNotRunTwice(t *testing.T) {
	t.Parallel()
	abort := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	for want, service := range map[string]http.HandlerFunc{"200 replayed": nil, "409 interrupted": abort} {
		p := newRig(t, service, "POST /hook signature=stripe SECRETS key-fields=id")
		h := signedBy("stripe", newSecret, signedEvent, time.Now())
		p.outcome("POST /hook/", h, signedEvent)
		require.Contains(t, p.outcome("POST /hook", h, signedEvent), want)
		require.EqualValues(t, 1, p.forwarded.Load())
	}
}

func TestDetoursAreLoggedSparingly(t *testing.T) {
	t.Parallel()
	for _, settings := range []string{"webhook=true", "signature=stripe SECRETS"} {
		p := newRig(t, nil, "POST /hook key-fields=id "+settings)
		for range 25 {
			p.outcome("POST /hook/", signedBy("stripe", newSecret, signedEvent, time.Now()), signedEvent)
		}
		require.Equal(t, 2, strings.Count(p.log.String(), "correct the route"))
		require.Contains(t, p.log.String(), `route="POST /hook" total=10`)
	}
}

func TestJoinedSecretsAreRejected(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"stripe", "standard-webhooks", "slack", "shopify"} {
		for _, content := range []string{"whsec_b2xk,whsec_bmV3", `whsec_b2xk\nwhsec_bmV3`, `whsec_b2xk\n`, "whsec_b2xkwhsec_bmV3"} {
			_, err := readKeys(secretFile(t, content), schemes()[name].key)
			require.ErrorContains(t, err, "line 1 is not a", "%s %s", name, content)
		}
	}
}

func TestSvixHeaders(t *testing.T) {
	t.Parallel()
	p := newRig(t, nil, "POST /hook signature=standard-webhooks SECRETS key-header=Svix-Id")
	require.Contains(t, p.send("POST /hook", nil, nil).Body.String(), "Webhook-Signature, Webhook-Timestamp, Webhook-Id, or their Svix-")
	standard, svix := signedBy("standard-webhooks", newSecret, signedEvent, time.Now()), http.Header{}
	for name, lines := range standard {
		svix[strings.Replace(name, "Webhook", "Svix", 1)] = lines
	}
	require.Equal(t, "200 executed", p.outcome("POST /hook", svix, signedEvent))
	svix.Set("Webhook-Id", "msg_1")
	require.Equal(t, "200 replayed", p.outcome("POST /hook", svix, signedEvent))
	svix.Set("Webhook-Id", "msg_2")
	p.requireRejected(t, "signature-missing", "POST /hook", svix, strings.NewReader(signedEvent))
}

// laterExamples returns the guide's further YAML blocks, each under the settings of the first.
func laterExamples(t *testing.T) (examples []string) {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/webhooks.md")
	require.NoError(t, err)
	blocks := strings.Split(strings.ReplaceAll(string(page), "\r", ""), "```yaml\n")[1:]
	require.Len(t, blocks, 3)
	header, _, _ := strings.Cut(blocks[0], "routes:\n")
	for _, block := range blocks[1:] {
		routes, _, _ := strings.Cut(block, "```")
		examples = append(examples, header+routes)
	}
	return examples
}

func TestGuideExamplesLoadUnderTheFirstHeader(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"stripe", "slack", "github", "shopify", "standard"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name+".secret"), []byte(newSecret), 0o600))
	}
	for _, example := range laterExamples(t) {
		c, err := Parse(filepath.Join(dir, "webhooks.yaml"), strings.NewReader(example))
		require.NoError(t, err)
		require.NoError(t, c.Validate())
		require.Empty(t, c.Warnings())
	}
}

func TestMistypedOptionalPartInTheGuideIsAMismatch(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	c, err := Parse("f", strings.NewReader(strings.NewReplacer("?\n", "x?\n", `?"`, `x?"`).Replace(laterExamples(t)[1])))
	require.NoError(t, err)
	p := newRig(t, nil, "/unused")
	require.NoError(t, c.Set("to", p.upstream))
	p.Handler, err = NewHandler(p.guard, c, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	for path, event := range map[string]string{
		"wechat":   "<xml><FromUserName>u</FromUserName><CreateTime>1</CreateTime><Event>$N</Event></xml>",
		"whatsapp": `{"entry":[{"changes":[{"value":{"statuses":[{"id":"w","status":"$N"}]}}]}]}`,
	} {
		require.Equal(t, "200 executed", p.outcome("POST /hooks/"+path, nil, strings.Replace(event, "$N", "a", 1)))
		require.Contains(t, p.outcome("POST /hooks/"+path, nil, strings.Replace(event, "$N", "b", 1)), "422")
	}
}
