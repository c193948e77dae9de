//go:build unix

package tests

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestProxyAnswersWhatAPersonSettled: a key that was interrupted is mended with the
// response that the service would have given, and repeats get just that.
func TestProxyAnswersWhatAPersonSettled(t *testing.T) {
	t.Parallel()
	s, service := newShop(t), newWorks(t)
	f := s.proxy(service.URL, "--scope", "shop")
	r := request(t, http.MethodPost, f.url+"/orders", "k", "x")
	go func() { _, _ = send(r) }()
	<-service.begun
	f.kill(t)
	close(service.let)

	body := filepath.Join(s.dir, "order.json")
	require.NoError(t, os.WriteFile(body, []byte(`{"id":7}`), 0o600))
	settle := func(args ...string) (int, string) {
		code, _, said := s.run(append([]string{"resolve", "shop/k", "--completed", "--reason", "order 7 is there"}, args...)...)
		return code, said
	}
	for _, wrong := range []struct {
		says string
		args []string
	}{
		{"a response needs a status", []string{"--value-file", body}},
		{"a response needs a status", []string{"--header", "Location: /orders/7"}},
		{"status 99 is not one of a response", []string{"--status", "99"}},
		{"a response with status 204 has no body", []string{"--status", "204", "--value-file", body}},
		{"Set-Cookie cannot be stored", []string{"--status", "201", "--header", "Set-Cookie: a=b"}},
		{`--header "Location" is not a header`, []string{"--status", "201", "--header", "Location"}},
		{"--raw is for a function that returns []byte", []string{"--raw", "--value-file", body}},
	} {
		code, said := settle(wrong.args...)
		require.Equal(t, 2, code, said)
		require.Contains(t, said, wrong.says)
	}
	code, said := settle("--status", "201", "--header", "Location: /orders/7", "--value-file", body)
	require.Zero(t, code, said)

	f = s.proxy(service.URL, "--scope", "shop")
	resp, err := http.DefaultClient.Do(request(t, http.MethodPost, f.url+"/orders", "k", "x"))
	require.NoError(t, err)
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusCreated, resp.StatusCode)
	require.Equal(t, "replayed", resp.Header.Get("Idempotency-Status"))
	require.Equal(t, "/orders/7", resp.Header.Get("Location"))
	require.Equal(t, "application/json", resp.Header.Get("Content-Type"))
	require.JSONEq(t, `{"id":7}`, string(got))
	require.EqualValues(t, 1, service.count.Load())
}

// TestProxyLargeBodiesAreNoKeys: a response that takes several records is one key in
// every list, and a purge leaves nothing of it.
func TestProxyLargeBodiesAreNoKeys(t *testing.T) {
	t.Parallel()
	s, service := newShop(t), newWorks(t)
	service.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(bytes.Repeat([]byte("x"), 3<<20))
	})
	f := s.proxy(service.URL, "--scope", "shop")
	for _, key := range []string{"a", "b"} {
		require.Len(t, post(t, f.url, key).body, 3<<20)
	}
	require.NoError(t, f.Process.Signal(syscall.SIGTERM))
	code, said := f.end(t)
	require.Zero(t, code, said)

	records := func() (n int) {
		_, out, _ := s.run("info", "-o", "json")
		var info struct{ Records int }
		require.NoError(t, json.Unmarshal([]byte(out), &info))
		return info.Records
	}
	require.Equal(t, 26, records())
	_, out, said := s.run("ls", "--limit", "2", "-o", "name")
	require.Equal(t, "shop/a\nshop/b\n", out)
	require.Contains(t, said, "2 of 2 records")
	_, out, _ = s.run("ls", "--kind", "http.chunk", "-o", "name", "--limit", "0")
	require.Equal(t, 24, bytes.Count([]byte(out), []byte("\n")))
	_, out, _ = s.run("stats", "-o", "json")
	require.Contains(t, out, `"records":2,"damaged":0`)

	code, _, said = s.run("purge", "--prefix", "shop/a", "--yes")
	require.Zero(t, code, said)
	require.Contains(t, said, "Deleted 1 record.")
	require.Equal(t, 13, records())
	code, _, said = s.run("purge", "shop/b", "--yes")
	require.Zero(t, code, said)
	require.Zero(t, records())
}
