package upgrade_test

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// redeliveries has the outcome of an event's second delivery, whichever version recorded the first. A route is one of
// docs/webhooks.md, named by its scope. See routeEdits for the second column, and deliveryChanges for the rest.
//
//	replay  200 with the first response; the service sees nothing
//	run     200 with a new response from the service
//	error   422; the service sees nothing
//	newly   error, but replay if 08be07ad or an earlier version recorded the event, without its query
//
// A replay under host, path, query or header loses a second tenant's event, so the edit must ask for it or the guide must say so.
const redeliveries = `
route            edit           nothing  host    spelling  +slash  -slash  slashes  path  query   header
stripe           none           replay   error   replay    replay  run     replay   run   newly   replay
slack            none           replay   error   replay    replay  run     replay   run   replay  replay
alipay           none           replay   error   replay    replay  run     replay   run   error   replay
wechat-v2        none           replay   error   replay    replay  run     replay   run   newly   replay
wechat-v3        none           replay   error   replay    replay  run     replay   run   newly   replay
github           none           replay   error   replay    replay  run     replay   run   error   replay
shopify          none           replay   error   replay    replay  run     replay   run   error   replay
callback         none           replay   error   replay    replay  run     replay   run   error   replay
signed-stripe    none           replay   error   replay    replay  replay  replay   run   newly   replay
signed-slack     none           replay   error   replay    replay  replay  replay   run   replay  replay
signed-github    none           replay   error   replay    replay  replay  replay   run   error   replay
signed-shopify   none           replay   error   replay    replay  replay  replay   run   error   replay
signed-standard  none           replay   error   replay    replay  replay  replay   run   error   replay
whatsapp         none           replay   error   replay    replay  run     replay   run   error   replay
wechat           none           replay   error   replay    replay  run     replay   run   newly   replay
telegram         none           replay   error   replay    replay  run     replay   run   error   replay
batch            none           replay   error   replay    replay  run     replay   run   error   replay
alertmanager     none           replay   error   replay    replay  run     replay   run   replay  replay

stripe           rename         replay   error   replay    replay  run     error    run   newly   replay
telegram         rename         replay   error   replay    replay  run     error    run   error   replay
signed-shopify   rename         replay   error   replay    replay  replay  replay   run   error   replay

shopify          ignore-host    replay   replay  replay    replay  run     replay   run   error   replay
shopify          ignore-query   replay   error   replay    replay  run     replay   run   replay  replay
stripe           ignore-both    replay   replay  replay    replay  run     replay   run   replay  replay
slack            ignore-both    replay   replay  replay    replay  run     replay   run   replay  replay
alipay           ignore-both    replay   replay  replay    replay  run     replay   run   replay  replay
github           ignore-both    replay   replay  replay    replay  run     replay   run   replay  replay
callback         ignore-both    replay   replay  replay    replay  run     replay   run   replay  replay
signed-stripe    ignore-both    replay   replay  replay    replay  replay  replay   run   replay  replay
signed-shopify   ignore-both    replay   replay  replay    replay  replay  replay   run   replay  replay
telegram         ignore-both    replay   replay  replay    replay  run     replay   run   replay  replay
batch            ignore-both    replay   replay  replay    replay  run     replay   run   replay  replay
shopify          ignored-both   replay   replay  replay    replay  run     replay   run   replay  replay

stripe           key-by-host    run      run     run       run     run     run      run   run     run
stripe           keyed-by-host  replay   run     replay    replay  run     replay   run   newly   replay
signed-stripe    keyed-by-host  replay   run     replay    replay  replay  replay   run   newly   replay
signed-shopify   keyed-by-host  replay   run     replay    replay  replay  replay   run   error   replay
telegram         keyed-by-host  replay   run     replay    replay  run     replay   run   error   replay
`

var deliveryChanges = map[string]func(first, second *delivery){
	"nothing":  func(_, _ *delivery) {},
	"host":     func(_, d *delivery) { d.host = "b.example" },
	"spelling": func(_, d *delivery) { d.host = "A.Example.:8443" },
	"+slash":   func(_, d *delivery) { d.path += "/" },
	"-slash":   func(d, _ *delivery) { d.path += "/" },                        // without a signature, recorded as a detour
	"slashes":  func(a, b *delivery) { a.path += "/"; b.path += "/" },         // older detours have no overrides
	"path":     func(_, d *delivery) { d.path = path.Dir(d.path) + "/other" }, // another wildcard value, or no route
	"query":    func(_, d *delivery) { d.query = "tenant=b" },
	"header":   func(_, d *delivery) { d.tenant = "b" },
}

// routeEdit is what an operator changes between the two deliveries.
type routeEdit struct {
	prefix      string   // of the path
	ignore, key []string // additional fields
	early       bool     // made before the first delivery instead
}

var routeEdits = map[string]routeEdit{
	"none":          {},
	"rename":        {prefix: "/v2"},
	"ignore-host":   {ignore: []string{"host:*"}},
	"ignore-query":  {ignore: []string{"query:*"}},
	"ignore-both":   {ignore: []string{"host:*", "query:*"}},
	"ignored-both":  {ignore: []string{"host:*", "query:*"}, early: true},
	"key-by-host":   {key: []string{"host:*"}},
	"keyed-by-host": {key: []string{"host:*"}, early: true},
}

func (e routeEdit) apply(r hookRoute) hookRoute {
	r.path, r.settings = e.prefix+r.path, maps.Clone(r.settings)
	if header, ok := r.settings["key-header"]; ok && e.key != nil {
		r.settings["key-fields"] = fmt.Sprint("header:", header)
		delete(r.settings, "key-header")
	}
	r.prepend("ignore-fields", e.ignore)
	r.prepend("key-fields", e.key)
	return r
}

// redelivery is one cell of the table.
type redelivery struct {
	name, want    string
	first, second delivery
}

// redeliveriesOf returns the cells for the routes of one YAML block.
func redeliveriesOf(t *testing.T, block map[string]hookRoute) (cells []redelivery) {
	columns, rows := redeliveryTable(t)
	for _, row := range rows {
		before, inBlock := block[row[0]]
		if !inBlock {
			continue
		}
		if row[1] != "none" { // a copy with its own path and scope lets one proxy serve every edit
			before = routeEdit{prefix: "/" + row[1]}.apply(before)
			before.settings["scope"] = row[0] + "-" + row[1]
		}
		after := routeEdits[row[1]].apply(before)
		if routeEdits[row[1]].early {
			before = after
		}
		for i, want := range row[2:] {
			name := path.Join(row[0], row[1], columns[2+i])
			id := fmt.Sprint(crc32.ChecksumIEEE([]byte(name))) // the recorded stores hold this id
			c := redelivery{name, want, before.delivery(id), after.delivery(id)}
			deliveryChanges[columns[2+i]](&c.first, &c.second)
			cells = append(cells, c)
		}
	}
	return cells
}

func redeliveryTable(t *testing.T) (columns []string, rows [][]string) {
	head, body, _ := strings.Cut(strings.TrimSpace(redeliveries), "\n")
	columns = strings.Fields(head)
	for line := range strings.Lines(body) {
		if row := strings.Fields(line); len(row) > 0 {
			require.Len(t, row, len(columns))
			require.Contains(t, routeEdits, row[1])
			rows = append(rows, row)
		}
	}
	return columns, rows
}

func requireRowForEachRoute(t *testing.T, blocks []map[string]hookRoute) {
	var inGuide, inTable []string
	for _, block := range blocks {
		inGuide = slices.AppendSeq(inGuide, maps.Keys(block))
	}
	_, rows := redeliveryTable(t)
	for _, row := range rows {
		require.Contains(t, inGuide, row[0], "the row has no route in the guide")
		if row[1] == "none" {
			inTable = append(inTable, row[0])
		}
	}
	require.ElementsMatch(t, inGuide, inTable, "each route of the guide needs one row without an edit")
}

// outcome names the result of a delivery, given the response to the previous one.
func (r receipt) outcome(previous string) string {
	switch {
	case r.status == http.StatusOK && len(r.served) == 1 && r.body == r.served[0]:
		return "run"
	case r.status == http.StatusOK && len(r.served) == 0 && r.body == previous:
		return "replay"
	case r.status == http.StatusUnprocessableEntity && len(r.served) == 0:
		return "error"
	}
	return "unknown"
}

// deliverFirst sends the first delivery of each cell and returns the responses by cell.
func (s *hookSite) deliverFirst(blocks []map[string]hookRoute) map[string]string {
	responses := map[string]string{}
	for _, block := range blocks {
		cells := redeliveriesOf(s.T, block)
		for i, got := range s.deliver(cells, func(c redelivery) delivery { return c.first }) {
			require.Equal(s, "run", got.outcome(""), "%s, first delivery: %+v", cells[i].name, got)
			responses[cells[i].name] = got.body
		}
	}
	return responses
}

// redeliver checks the second delivery of each cell that has a response to its first.
func (s *hookSite) redeliver(blocks []map[string]hookRoute, responses map[string]string, newly string) {
	require.NotEmpty(s, responses)
	for _, block := range blocks {
		cells := slices.DeleteFunc(redeliveriesOf(s.T, block), func(c redelivery) bool { return responses[c.name] == "" })
		for i, got := range s.deliver(cells, func(c redelivery) delivery { return c.second }) {
			want := strings.Replace(cells[i].want, "newly", newly, 1)
			assert.Equal(s, want, got.outcome(responses[cells[i].name]), "%s: %+v", cells[i].name, got)
			delete(responses, cells[i].name)
		}
	}
	require.Empty(s, responses, "the table has lost recorded cells")
}

// The proxy acknowledges a delivery that the service has not seen only where the table says so.
//
// In testdata/webhooks/COMMIT, webhooks.db is the store that this commit's idemctl left after
// deliverFirst with the guide of 08be07ad, and responses.json is what deliverFirst returned. Only
// 08be07ad has the cells with an early edit, which the others did not support. Each commit dated
// its store as stored.Create does and could not read the boot ID, so the records never age.
func TestRedeliveries(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	settings, blocks := readWebhookGuide(t)
	requireRowForEachRoute(t, blocks)
	program := buildIdemctl(t)

	t.Run("current", func(t *testing.T) {
		t.Parallel()
		site := newHookSite(t, idemctl{program, filepath.Join(needs.SocketDir(t), "db")}, settings)
		site.redeliver(blocks, site.deliverFirst(blocks), "error")
	})
	for _, commit := range []string{"2157fa0", "451926f2", "08be07ad"} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			dir := "testdata/webhooks/" + commit + "/"
			var responses map[string]string
			require.NoError(t, json.Unmarshal(stored.Fixture(t, dir+"responses.json"), &responses))
			newHookSite(t, idemctl{program, stored.Unpack(t, dir+"webhooks.db")}, settings).redeliver(recordedRoutes(t), responses, "replay")
		})
	}
}
