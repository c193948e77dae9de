package idemhttp_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// Each file holds the records that a release, built with that Go, stored for namedByGo with status 201.
func TestRequestsStoredUnderEitherGoReplay(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"08be07ad-go1.26.json", "056a2512-go1.27.json"} {
		data, err := os.ReadFile(filepath.Join("testdata", "names", file))
		require.NoError(t, err)
		var records map[string][]byte
		require.NoError(t, json.Unmarshal(data, &records))
		g, err := namesGuard()
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, g.Close()) })
		for _, c := range namedByGo {
			rec, err := idem.UnmarshalRecord(idem.Key{Scope: "names", ID: "0123456789abcdef-" + c.key}, records[c.key])
			require.NoError(t, err)
			rec.ExpiresAt = time.Now().Add(time.Hour)
			_, err = g.Store().Create(t.Context(), rec)
			require.NoError(t, err)
			changed := strings.Replace(c.body, "\n1\r", "\n7\r", 1)
			changed = strings.NewReplacer(`":1`, `":7`, "\U0002EBF0=1", "\U0002EBF0=7").Replace(changed)
			for body, want := range map[string]int{c.body: http.StatusCreated, changed: http.StatusUnprocessableEntity} {
				status, err := sendNamed(g, c.options, rec.Key.ID, c.media, body, http.StatusOK)
				require.NoError(t, err)
				assert.Equal(t, want, status, "%s, %s: %q", file, c.key, body)
			}
		}
	}
}

func dispositions(parameters ...string) (body string) {
	for _, p := range parameters {
		body += "--b\r\nContent-Disposition: form-data; " + p + "\r\n\r\n1\r\n"
	}
	return body + "--b--\r\n"
}

const multipartB = "multipart/form-data; boundary=b"

// namedByGo has requests whose parts Go 1.26 and 1.27 name differently. U+2EBF0 is a letter, and
// U+10D40 a digit, only in the latter.
var namedByGo = []struct {
	key, media, body string
	options          []idemhttp.Option
}{
	{"json", "application/json", "{\"größe\":2,\"\U0002EBF0\":1}", nil},
	{"json-digit", "application/json", "{\"a\U00010D40\":1}", nil},
	{"json-chosen", "application/json", "{\"\U0002EBF0\":1,\"at\":2}", []idemhttp.Option{idemhttp.IgnoreFields("at")}},
	{"form", "application/x-www-form-urlencoded", "a=2&\U0002EBF0=1", nil},
	{"part-letter", multipartB, dispositions("name=\"\U0002EBF0\""), nil},
	{"part-encoded", multipartB, dispositions("name*=utf-8''%F0%AE%AF%B0", "name=a"), nil},
	{"part-continued", multipartB, dispositions("name*0=a; name*1=b"), nil},
	{"part-repeated", multipartB, dispositions("name=a; x=2; x=3"), nil},
	{"part-chosen", multipartB, dispositions("name*=utf-8''a", "name=at"), []idemhttp.Option{idemhttp.IgnoreFields("at")}},
	{"part-file", multipartB, dispositions("name=a; filename*0=f", "name=at"), []idemhttp.Option{idemhttp.IgnoreFields("at")}},
}

// sendNamed returns the status of a request to a handler that answers with the given one.
func sendNamed(g *idem.Guard, options []idemhttp.Option, key, media, body string, status int) (int, error) {
	protect, err := idemhttp.New(g, func(*http.Request) (string, error) { return "names", nil }, options...)
	if err != nil {
		return 0, err
	}
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", media)
	r.Header.Set(idemhttp.HeaderKey, key)
	protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })).ServeHTTP(w, r)
	return w.Code, nil
}

// namesGuard has a fixed secret, because its store hides its own.
func namesGuard() (*idem.Guard, error) {
	return idem.New(struct{ idem.Store }{idem.NewMemoryStore(idem.MemoryConfig{})}, idem.WithSecret(bytes.Repeat([]byte("n"), 32)))
}
