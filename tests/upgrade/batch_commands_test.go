package upgrade_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// batchesAndImports returns the cases of batches, imported keys, webhooks and marked jobs.
func (c idemctl) batchesAndImports() stored.Cases {
	return stored.Cases{
		"each":              c.each,
		"each-braces":       c.resumedWithBraces,
		"each-resumed":      c.resumed,
		"import-list":       c.importedList,
		"import-table":      c.importedTable,
		"proxy-webhook":     c.webhooks,
		"run-directory":     c.run(`echo $EFFECT`, "--input", "."),
		"run-on-change":     c.run(`echo $EFFECT`, "--on-change", "rerun", "--input", "in.csv"),
		"run-input-changed": c.run(`echo $EFFECT; [ $EFFECT != original ] || echo 3,4 >>in.csv`, "--on-change", "rerun", "--input", "in.csv"),
		"run-own-expiry":    c.ownExpiry,
		"run-marked": func(r *stored.Run) {
			if r.Writing {
				c.run(`echo $EFFECT`, "--mark-done")(r)
			}
			c.run(`echo $EFFECT`)(r)
		},
	}
}

// ownExpiry stores an expiry that run has set. Unlike any other, a shorter --retention shortens it.
func (c idemctl) ownExpiry(r *stored.Run) {
	run := func(retention string) {
		c.observe(r, "", "run", "--scope", r.Key.ID, "--key", "job", "--retention", retention, "--", "sh", "-c", "echo $EFFECT")
	}
	if r.Writing {
		run("100d")
		return
	}
	before := c.expiry(r, "job")
	run("10d")
	r.Observe("shortened:", before.Sub(c.expiry(r, "job")) > 80*24*time.Hour) // by how much depends on the store's clock
}

// observe runs a command and adds its exit code and output to the answers.
func (c idemctl) observe(r *stored.Run, input, name string, args ...string) {
	observeCommand(r, c.command(name, args...), input)
}

func observeCommand(r *stored.Run, cmd *exec.Cmd, input string) {
	var stderr strings.Builder
	cmd.Env, cmd.Stdin, cmd.Stderr = append(cmd.Env, "EFFECT="+r.Effect()), strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		require.ErrorAs(r, err, new(*exec.ExitError))
	}
	r.Log(stderr.String())
	r.Observe(cmd.ProcessState.ExitCode(), string(out))
}

// oddItems need every rule by which an item becomes an id.
var oddItems = "plain\ndir/a b.txt\né\xff\ntab\t\nx#sha256:y\n" + strings.Repeat("é", 200) + "\n"

func (c idemctl) each(r *stored.Run) {
	each := func(items, script string) {
		args := []string{"--scope", "batch", "--", "sh", "-c", script, "{}"}
		if r.Writing { // an item that ends with a tab needs no flag once it is done
			args = append([]string{"--as-is", "space"}, args...)
		}
		c.observe(r, items, "each", args...)
	}
	const script = `echo $EFFECT $IDEM_ATTEMPT; case $0 in failed) exit 3;; killed) kill -9 $$;; esac`
	if !r.Writing {
		each("new\n", "echo changed") // first: the next call would store the command again
	}
	each(oddItems+"failed\nkilled\n", script)
	c.observe(r, "", "run", "--scope", "batch", "--key", "plain", "--", "sh", "-c", script, "plain")
}

func (c idemctl) importKeys(r *stored.Run, rows string, flags ...string) {
	if r.Writing {
		cmd := c.command("import", append(flags, "-")...)
		cmd.Stdin = strings.NewReader(rows)
		out, err := cmd.CombinedOutput()
		require.NoError(r, err, "%s", out)
	}
}

func (c idemctl) importedList(r *stored.Run) {
	items := strings.ReplaceAll(oddItems, "\xff", "") // a list is UTF-8
	c.importKeys(r, items, "--scope", "listed", "--format", "list", "--as-is", "space")
	c.observe(r, items, "each", "--scope", "listed", "--", "sh", "-c", "echo $EFFECT")
}

func (c idemctl) importedTable(r *stored.Run) {
	const rows = "key,status,response_code,response_body,tenant\n" +
		"paid,completed,201,kept,Müller\ndeclined,failed,402,no,Müller\nopen,processing,,,Müller\n"
	byTenant := []string{"--scope", "legacy", "--scope-header", "X-Tenant"}
	c.importKeys(r, rows, "--scope", "legacy")
	c.importKeys(r, rows, byTenant...)
	keys := []string{"paid", "declined", "open"}
	for _, key := range keys {
		c.observe(r, "", "run", "--scope", "legacy", "--key", key, "--", "sh", "-c", "echo $EFFECT")
	}
	proxy := c.proxy(r, byTenant...)
	for _, key := range keys {
		w, req := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/pay", nil)
		req.Header = http.Header{"X-Tenant": {"Müller"}, "Idempotency-Key": {key}, "Effect": {r.Effect()}}
		proxy.ServeHTTP(w, req)
		r.Observe(w.Code, w.Header().Get("Idempotency-Status"), w.Body.String() == "kept")
	}
}

func (c idemctl) webhooks(r *stored.Run) {
	config := filepath.Join(r.TempDir(), "webhooks.yaml")
	require.NoError(r, os.WriteFile(config, []byte(`credentials: none
routes:
  POST /json: {webhook: true, scope: json, key-fields: [id, type], compare-fields: data.cents}
  POST /form: {webhook: true, scope: form, key-fields: id, ignore-fields: sent}
  POST /xml: {webhook: true, scope: xml, key-fields: id, compare-fields: none}
  POST /header: {webhook: true, scope: header}
`), 0o600))
	proxy := c.proxy(r, "--config", config)
	r.Redeliver(proxy, "/json", "application/json", `{"id":1,"type":"a:b","data":{"cents":1999},"sent":"NOW"}`)
	r.Redeliver(proxy, "/form", "application/x-www-form-urlencoded", "id=1&cents=1999&sent=NOW")
	r.Redeliver(proxy, "/xml", "text/xml", "<xml><id>1</id><cents>1999</cents></xml>")
	r.Redeliver(proxy, "/header", "text/plain", "1999 NOW")
}
