//go:build linux

package manual_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// deliver is a script that runs the office until the till has no events left.
const deliver = `
	bin/office &
	until bin/flush; do sleep 0.1; done
	kill $!; wait`

// parkSales is a script that has a receiver reject two sales until they are parked.
const parkSales = `
	printf '1 tea\n2 milk\n' | bin/till
	idemctl outbox ls --db till.db 2>&1 >/dev/null | grep 'holds back any later events'
	while idemctl outbox ls --db till.db | grep Sold; do sleep 0.2 | OFFICE_URL=$REFUSING_URL bin/till; done
	idemctl outbox ls --db till.db 2>&1 >/dev/null | grep 'has 2 parked events'`

// testForwarding runs "Forwarding events" of Edge devices as printed. It then subjects the programs
// of examples/forwarding to faults, and counts the sales in the office's file.
func testForwarding(t *testing.T, root, bin string) {
	t.Helper()
	t.Parallel()
	module, env := runForwarding(t, root, bin)
	buildMortalOffice(t, root, module)
	text, err := os.ReadFile(filepath.Join(root, "docs/edge.md"))
	require.NoError(t, err)
	retry := regexp.MustCompile(`\nidemctl outbox retry .*`).FindString(string(text))
	require.NotEmpty(t, retry)
	env = append(env, "REFUSING_URL="+rejectingServer(t))
	for name, script := range map[string]string{
		"rerun after delivery": `
			echo 1 tea | bin/till` + deliver + `
			printf '1 tea\n2 milk\n' | bin/till
			echo 1 coffee | bin/till # exit status 1`,
		"reset till": `
			echo 1 tea | bin/till` + deliver + `
			rm till.db*
			echo 1 milk | bin/till`,
		"daily retry, till stopped": parkSales + retry + retry,
		"daily retry, till running": parkSales + `
			bin/office &
			office=$!
			until [ -e closing ]; do sleep 0.1; done | bin/till &
			until [ -S till.db.sock ]; do sleep 0.1; done` + retry + `
			while idemctl outbox ls --db till.db | grep Sold; do sleep 0.1; done` + retry + `
			touch closing; kill $office; wait`,
		"sale without an item": `
			printf '1 tea\n2\n3 milk\n' | bin/till
			bin/office &
			until idemctl outbox ls --parked --db till.db | grep 'was 422'; do sleep 0.2 | bin/till; done
			kill $!; wait
			idemctl outbox drop --yes --db till.db $(idemctl outbox ls --parked -o name --db till.db)`,
		"killed office": `
			printf '1 tea\n2 milk\n' | bin/till
			for moment in before after; do
				DIE=$moment bin/mortal &
				until [ -e died-$moment ]; do bin/flush; done
				wait
			done`,
		"wrong token": `
			OFFICE_TOKEN= bin/office # exit status 1
			OFFICE_TOKEN=other bin/office &
			{ printf '1 tea\n2 milk\n'; until grep -q '401 Unauth' log; do sleep 0.1; done; } | bin/till 2>log
			kill $!; wait
			idemctl ls --db office.db | grep completed # exit status 1`,
		"sale during a hanging flush": `
			echo 1 tea | bin/till
			until [ -e hanging ]; do OFFICE_URL=$SILENT_URL bin/flush; done &
			until [ -e hanging ]; do sleep 0.1; done
			echo 2 milk | bin/till
			wait`,
	} {
		t.Run(name, func(t *testing.T) { // These share the office's port, so they run serially.
			dir := t.TempDir()
			require.NoError(t, os.Symlink(filepath.Join(module, "bin"), filepath.Join(dir, "bin")))
			page := "```sh\nSILENT_URL=" + silentServer(t, dir) + script + deliver + "\n```"
			require.NoError(t, execute(t, page, dir, env))
			require.ElementsMatch(t, []string{"tea", "milk"}, bookedItems(t, dir))
		})
	}
}

// runForwarding runs the printed section. It returns the module, whose programs are in bin, and the
// environment in which they find each other.
func runForwarding(t *testing.T, root, bin string) (module string, env []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs/edge.md"))
	require.NoError(t, err)
	section := regexp.MustCompile(`(?s)\n## Forwarding events\n.*?\n## `).FindString(string(text))
	port, module := needs.Port(t), t.TempDir()
	env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "GOSUMDB=off"}
	helloModule(t, root, module)
	require.NoError(t, execute(t, strings.ReplaceAll(section, "8080", port), module, env))
	require.ElementsMatch(t, []string{"tea", "milk"}, bookedItems(t, module))
	addr := "127.0.0.1:" + port
	return module, append(env, "OFFICE_ADDR="+addr, "OFFICE_URL=http://"+addr+"/sales", "OFFICE_TOKEN=secret")
}

// buildMortalOffice builds bin/mortal, an office that dies inside its handler. DIE specifies
// whether that happens before or after the sale commits.
func buildMortalOffice(t *testing.T, root, module string) {
	t.Helper()
	source, err := os.ReadFile(filepath.Join(root, "examples/forwarding/office/main.go"))
	require.NoError(t, err)
	const read = "sale, err := io.ReadAll(r.Body)"
	require.Contains(t, string(source), read)
	mortal := strings.Replace(string(source), read, `
		die := func(moment string) {
			if os.Getenv("DIE") == moment {
				os.WriteFile("died-"+moment, nil, 0o600)
				os.Exit(9)
			}
		}
		die("before")
		defer die("after")
		`+read, 1)
	require.NoError(t, os.WriteFile(filepath.Join(module, "mortal.go"), []byte(mortal), 0o600))
	goCommand(t, module, "build", "-o", "bin/mortal", "mortal.go")
}

// rejectingServer returns the URL of a server that answers 400. Its header stands for verified TLS.
func rejectingServer(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Idempotency-Status", "ignored")
		w.WriteHeader(http.StatusBadRequest)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// silentServer returns the URL of a server that creates the file "hanging" and never answers.
func silentServer(t *testing.T, dir string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // The server notices a disconnect only after the body.
		assert.NoError(t, os.WriteFile(filepath.Join(dir, "hanging"), nil, 0o600))
		<-r.Context().Done()
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// bookedItems returns the item of every sale in the office's file.
func bookedItems(t *testing.T, dir string) (items []string) {
	t.Helper()
	guard, err := idem.Open(filepath.Join(dir, "office.db"))
	require.NoError(t, err)
	defer func() { require.NoError(t, guard.Close()) }()
	store, err := guard.BoltStore()
	require.NoError(t, err)
	require.NoError(t, store.View(t.Context(), func(tx *idem.Tx) error {
		for pair, err := range tx.Bucket("sales").Range(nil, nil) {
			require.NoError(t, err)
			var sale struct {
				Receipt string    `json:"receipt"`
				Item    string    `json:"item"`
				Sold    time.Time `json:"sold"`
			}
			require.NoError(t, json.Unmarshal(pair.Value, &sale))
			require.NotZero(t, sale.Sold)
			require.NotEmpty(t, sale.Receipt)
			items = append(items, sale.Item)
		}
		return nil
	}))
	return items
}
