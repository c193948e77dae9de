package upgrade_test

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// idemctl is the program and the store that it works on.
type idemctl struct{ program, db string }

func (c idemctl) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(c.program, append([]string{name, "--db", c.db, "--lock-timeout", "1m"}, args...)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "REGION=eu"}
	return cmd
}

// plainScript is the command of the key run/run.
const plainScript = `echo $EFFECT; printf 'error \377\n' >&2`

// cases returns those of the commands that run work.
func (c idemctl) cases() stored.Cases {
	longName := strings.Repeat("LONG", 20)
	added := stored.Join(c.batchesAndImports(), c.rowsAndSignatures(), c.batchDetails(), c.batchMarks(), c.batchLimits())
	return stored.Join(added, stored.Batches(c.program, c.db), stored.Cases{
		"run":         c.run(plainScript),
		"run-inputs":  c.run(`echo $EFFECT`, "--scope", "jobs", "--input", "in.csv", "--env", "REGION", "--env", longName),
		"run-large":   c.run(`yes $EFFECT | head -n 130000`, "--max-output", "4MiB"),
		"run-failed":  c.run(`echo $EFFECT; exit 3`, "--on-failure", "replay"),
		"run-retried": c.run(`echo $EFFECT; env | grep '^IDEM.*KEY=' | sort; exit 3`),
		"run-killed":  c.run(`echo $EFFECT; kill -9 $$`),
		"proxy": func(r *stored.Run) {
			proxy := c.proxy(r, "--scope", "proxy", "--credentials", "usual")
			stored.Requests("", func(*stored.Run) http.Handler { return proxy }).Within(r)
		},
		"proxy-tenant": c.tenants("X-Tenant", "acme", "Müller & Söhne/1"),
		"proxy-secret": c.tenants("X-Api-Key", "acme"),
	})
}

func (c idemctl) run(script string, flags ...string) func(*stored.Run) {
	return func(r *stored.Run) {
		var stdout, stderr strings.Builder
		cmd := c.command("run", append(flags, "--quiet", "--key", r.Key.ID, "--", "sh", "-c", script)...)
		cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = r.TempDir(), append(cmd.Env, "EFFECT="+r.Effect()), &stdout, &stderr
		require.NoError(r, os.WriteFile(filepath.Join(cmd.Dir, "in.csv"), []byte("1,2\n"), 0o600))
		if err := cmd.Run(); err != nil {
			require.ErrorAs(r, err, new(*exec.ExitError))
		}
		r.Log(stderr.String())
		r.Observe(cmd.ProcessState.ExitCode(), stdout.String(), strings.Contains(stderr.String(), "error \xff\n"))
	}
}

func (c idemctl) tenants(header string, tenants ...string) func(*stored.Run) {
	return func(r *stored.Run) {
		proxy := c.proxy(r, "--scope", "proxy", "--scope-header", header, "--route", "POST /orders/{id}")
		for _, tenant := range tenants {
			w, req := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/orders/1", nil)
			req.Header = http.Header{header: {tenant}, "Idempotency-Key": {r.Key.ID}, "Effect": {r.Effect()}}
			proxy.ServeHTTP(w, req)
			r.Observe(w.Code, w.Body)
		}
	}
}

// proxy runs idemctl proxy until the case ends, and returns a handler that forwards to it.
func (c idemctl) proxy(r *stored.Run, flags ...string) http.Handler {
	service := httptest.NewServer(http.HandlerFunc(stored.Service))
	r.Cleanup(service.Close)
	cmd := c.command("proxy", append(flags, "--listen", "127.0.0.1:0", "--to", service.URL)...)
	stderr, err := cmd.StderrPipe()
	require.NoError(r, err)
	require.NoError(r, cmd.Start())
	address, drained := make(chan string, 1), make(chan struct{})
	go func() {
		defer close(drained)
		address <- listenAddress(r.T, stderr)
		_, _ = io.Copy(io.Discard, stderr)
	}()
	r.Cleanup(func() {
		require.NoError(r, cmd.Process.Signal(os.Interrupt))
		<-drained
		require.NoError(r, cmd.Wait())
	})
	host := <-address
	require.NotEmpty(r, host, "the proxy did not start")
	return &httputil.ReverseProxy{
		Transport: &http.Transport{DisableCompression: true, DisableKeepAlives: true},
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host, p.Out.URL.RawQuery = "http", host, p.In.URL.RawQuery
		},
	}
}

func succeed(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s: %s", cmd, out)
}

func listenAddress(t *testing.T, log io.Reader) string {
	listening := regexp.MustCompile(`listening on http://(127\.0\.0\.1:\d+)`)
	for lines := bufio.NewScanner(log); lines.Scan(); t.Log(lines.Text()) {
		if found := listening.FindStringSubmatch(lines.Text()); found != nil {
			return found[1]
		}
	}
	return ""
}
