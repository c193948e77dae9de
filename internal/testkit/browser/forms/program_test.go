package forms

import (
	"bufio"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const root = "../../../../"

// program is a binary that serves an order form, with the hooks of testdata compiled in.
type program struct {
	binary   string
	args     []string
	formPath string
}

// buildCheckout builds examples/checkout, with the test's work in place of the order.
func buildCheckout(t *testing.T) program {
	t.Helper()
	files := sources{"main.go": read(t, root+"examples/checkout/main.go"), "checkout_hooks.go": read(t, "testdata/checkout_hooks.go")}
	files.replace(t, "main.go", "func place(", "func replacedPlace(")
	files.replace(t, "main.go", "http.ListenAndServe(", "listenAndServe(")
	return program{binary: files.build(t), formPath: "/"}
}

// buildShop builds examples/shop, with the test's work at the end of the order's transaction.
func buildShop(t *testing.T) program {
	t.Helper()
	files := sources{"buy.html": read(t, root+"examples/shop/buy.html"), "shop_hooks.go": read(t, "testdata/shop_hooks.go")}
	paths, err := filepath.Glob(root + "examples/shop/*.go")
	require.NoError(t, err)
	for _, path := range paths {
		files[filepath.Base(path)] = read(t, path)
	}
	const lastStep = "return o, s.announce("
	files.replace(t, "shop.go", lastStep, "if err := work(ctx); err != nil { return o, err }\n"+lastStep)
	files.replace(t, "serve.go", "Handler: handler", "Handler: observe(handler, s.sold)")
	return program{binary: files.build(t), args: []string{"serve", "--listen", "127.0.0.1:0", "--stock", "100"}, formPath: "/order"}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

// sources holds a program's files by name.
type sources map[string]string

func (s sources) replace(t *testing.T, name, old, replacement string) {
	t.Helper()
	require.Equal(t, 1, strings.Count(s[name], old), "the test hooks into %s at %q", name, old)
	s[name] = strings.Replace(s[name], old, replacement, 1)
}

func (s sources) build(t *testing.T) (binary string) {
	t.Helper()
	s["hooks.go"] = read(t, "testdata/hooks.go")
	dir := t.TempDir()
	binary = filepath.Join(dir, "program")
	args := []string{"build", "-o", binary}
	for name, text := range s {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		if filepath.Ext(name) == ".go" {
			args = append(args, path)
		}
	}
	out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput()
	require.NoError(t, err, string(out))
	return binary
}

// server is a running program.
type server struct {
	t        *testing.T
	url, dir string
}

// start runs the program on an empty store until the test ends.
func (p program) start(t *testing.T) server {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), p.binary, p.args...)
	cmd.Dir, cmd.Stderr = t.TempDir(), t.Output()
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it reports the kill
	line, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	return server{t: t, url: strings.TrimSpace(strings.TrimPrefix(line, "listening on ")), dir: cmd.Dir}
}

// raise and await take the signals of testdata/hooks.go.
func (s server) raise(signal string) { s.get("raise/" + signal) }
func (s server) await(signal string) { s.get("await/" + signal) }

// orders returns the number of orders, once every submission has been handled.
func (s server) orders() string { return s.get("orders") }

func (s server) get(path string) string {
	s.t.Helper()
	client := http.Client{Timeout: time.Minute}
	resp, err := client.Get(s.url + "/test/" + path)
	require.NoError(s.t, err)
	body, err := io.ReadAll(resp.Body)
	require.NoError(s.t, err)
	require.NoError(s.t, resp.Body.Close())
	require.Equal(s.t, http.StatusOK, resp.StatusCode)
	return string(body)
}
