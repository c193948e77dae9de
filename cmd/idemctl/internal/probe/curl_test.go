package probe

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
	_ "github.com/idembolt/idem/internal/testkit/steadyhttp"
)

// TestCurl compares each request with the one that curl itself makes of the same arguments.
func TestCurl(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "curl")
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, []byte("X-One: 1=1\r\nX-Two: a: b\n"), 0o600))
	type seen struct {
		method, path, body string
		header             http.Header
	}
	requests := make(chan seen, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		for _, name := range []string{"User-Agent", "Content-Length", "Accept-Encoding"} {
			r.Header.Del(name)
		}
		requests <- seen{r.Method, r.URL.String(), string(body), r.Header}
	}))
	t.Cleanup(server.Close)
	for _, args := range [][]string{
		{"URL/a?b=c", "-d", "amount=5"},
		{"-X", "PUT", "URL/a", "-H", "Content-Type: text/plain", "--data-binary", "@" + file},
		{"URL/a", "-XPATCH", "-HX-A:  b ", "-d", "@" + file, "-d", "b=c", "--data-raw", "@x"},
		{"-sS", "--json", `{"a":1}`, "URL/a", "--compressed"},
		{"URL", "--json", "[1,", "--json", "2]", "-H", "Accept: text/plain"},
		{"-u", "me:secret", "URL/a", "--data-urlencode", "a=b c&d", "--data-urlencode", "=x y", "--data-urlencode", "x/y"},
		{"URL/a", "-b", "sid=1; x=2", "-e", "http://shop.example/", "-H", "@" + file, "-d", ""},
		{"-sS", "-o", os.DevNull, "-w", "%{http_code}", "-m", "10", "URL/a", "-H", "Accept-Encoding: gzip", "--data-raw", "{}", "--compressed"},
		{"--request", "POST", "--url", "URL/a", "--data-urlencode", "@" + file},
		{"--oauth2-bearer", "token", "-X", "DELETE", "URL/a"},
	} {
		for i, arg := range args {
			args[i] = strings.Replace(arg, "URL", server.URL, 1)
		}
		require.NoError(t, exec.CommandContext(t.Context(), "curl", append([]string{"-s"}, args...)...).Run())
		want := <-requests

		c, err := parseCurl(append([]string{"curl"}, args...), strings.NewReader(""))
		require.NoError(t, err)
		r := c.request
		req, err := http.NewRequestWithContext(t.Context(), r.Method, r.URL, strings.NewReader(string(r.Body)))
		require.NoError(t, err)
		if r.Method == "" {
			req.Method = http.MethodPost
		}
		req.Header = r.Header
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		if _, asked := r.Header["Accept"]; !asked {
			want.header.Del("Accept") // curl's own */*
		}
		require.Equal(t, want, <-requests, "%q", args)
	}
}

func TestCurlRefuses(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{}, {"a", "b"}, {"a", "--url", "b"}, {"URL", "-F", "secret"}, {"URL", "-H", "secret"}, {"URL", "-u", "secret"}, {"URL", "-b", "secret"},
		{"URL", "--data-urlencode", "a@secret"}, {"URL", "--upload-file", "secret"}, {"URL", "-d"},
	} {
		_, err := parseCurl(args, strings.NewReader(""))
		require.Error(t, err, "%q", args)
		require.NotContains(t, err.Error(), "secret", "%q", args)
	}
}

func TestHeaderFileEncodings(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"\ufeffA: 1\r\n\r\nB:2 \r\n", "A: 1\rB: 2", "\xff\xfeA\x00:\x001\x00\n\x00B\x00:\x002\x00"} {
		header := http.Header{}
		require.NoError(t, addHeaders(header, "@-", strings.NewReader(text)))
		require.Equal(t, http.Header{"A": {"1"}, "B": {"2"}}, header, "%q", text)
	}
	require.ErrorContains(t, addHeaders(http.Header{}, "@-", strings.NewReader("A: 1\r\n\r\nB b: 2")), "line 3")
	require.ErrorContains(t, addHeaders(http.Header{}, "@-", strings.NewReader("\n")), "no headers")
}

func FuzzHeaderFile(f *testing.F) {
	f.Add("\ufeffA: 1\r\n\r\nB: 2")
	f.Fuzz(func(t *testing.T, text string) {
		header := http.Header{}
		if addHeaders(header, "@-", strings.NewReader(text)) != nil {
			return
		}
		var sent strings.Builder
		require.NoError(t, header.Write(&sent))
		again := http.Header{}
		require.NoError(t, addHeaders(again, "@-", strings.NewReader(sent.String())))
		require.Equal(t, header, again)
	})
}
