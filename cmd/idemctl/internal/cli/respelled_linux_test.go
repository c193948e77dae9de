package cli_test

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// sheetRow has the cells id, region, name, address, amount and date.
type sheetRow [6]string

// sheetResult is the outcome of one call of each.
type sheetResult struct {
	Completed int `json:"completed"`
	WouldRun  int `json:"would_run"`
	HeldBack  int `json:"held_back"`
	said      string
}

// eachRow calls each with a command that uses every cell but the region.
func (m mailer) eachRow(scope, key string, rows []sheetRow, flags ...string) sheetResult {
	var text strings.Builder
	all := [][]string{{"id", "region", "name", "address", "amount", "date"}}
	for _, row := range rows {
		all = append(all, row[:])
	}
	require.NoError(m.t, csv.NewWriter(&text).WriteAll(all))
	file := filepath.Join(m.root, "sheet.csv")
	require.NoError(m.t, os.WriteFile(file, []byte(text.String()), 0o600))
	args := append([]string{"each", "-o", "json", "--scope", scope, "--format", "csv", "--key", key, "--file", file}, flags...)
	p := m.call("", append(args, "--", "true", "{id}", "{name}", "{address}", "{amount}", "{date}")...)
	if p.out == "" { // the table was rejected
		return sheetResult{said: p.err}
	}
	res := decode[sheetResult](m.t, p.out)
	res.said = p.err
	return res
}

func TestNewRowsAreNotHeldBack(t *testing.T) {
	needs.Time(t)
	type series struct {
		key string
		id  func(n int) string
	}
	all := []series{
		{"{region}{id}", func(n int) string { return strconv.Itoa(115 - n) }},
		{"{region}-{id}", func(n int) string { return fmt.Sprintf("%0*d", 3+n%4, n/4) }},
		{"{id}", func(n int) string { return fmt.Sprint("2026.", n) }},
		{"{id}", func(n int) string { return time.Date(2026, 1, 1+n, 0, 0, 0, 0, time.UTC).Format("02/01/2006") }},
	}
	random := rand.New(rand.NewPCG(5, 8))
	for least := uint64(1e5); least <= 1e18; least *= 10 {
		first := least + random.Uint64N(8*least)/10_000*10_000 + 9980 // it passes a round number
		all = append(all, series{"{id}", func(n int) string { return strconv.FormatUint(first+uint64(n), 10) }})
	}
	for _, s := range all {
		m, n := newMailer(t), 0
		for day := range 20 {
			rows := make([]sheetRow, 1+random.IntN(4))
			for i := range rows {
				n++
				address := []string{"%d Main St", "c%d@example.com", "Hauptstr. %d, 10115 Berlin"}[random.IntN(3)]
				rows[i] = sheetRow{s.id(n), "EU", fmt.Sprint("Customer ", n), fmt.Sprintf(address, n), "9.99", "2026-01-05"}
			}
			res := m.eachRow("s", s.key, rows)
			require.Equal(t, len(rows), res.Completed, "day %d: %s", day, res.said)
		}
	}
}

func TestRowsOfASavedSheetAreHeldBack(t *testing.T) {
	needs.Time(t)
	data, err := os.ReadFile("../job/items/testdata/respelled.json")
	require.NoError(t, err)
	var pairs [][2]string
	require.NoError(t, json.Unmarshal(data, &pairs))
	amounts := []string{"1200", "1,200.00", "1.20E+03", "$1,200", "1 200 kr", "CHF 1'200", "TRUE", "#N/A", ""}
	dates := []string{"01/05/26", "5-Jan-26", "Jan 5, 2026", "Montag, 5. Januar 2026", "Jan-26", "2026年1月5日", "12:00:00 AM", "46027"}
	const asIs = "--as-is=formula,cell-error,invisible,space" // these doubts would hold the row back before it is compared
	random := rand.New(rand.NewPCG(5, 8))
	for _, pair := range pairs {
		m := newMailer(t)
		m.now = time.Now().UTC() // import dates its keys by the real clock
		m.booted = m.now
		require.Equal(t, 1, m.eachRow("ran", "k {id}", []sheetRow{{pair[0], "", "Ada", "1 Main St", "1200.0", "2026-01-05"}}, asIs).Completed, pair)
		require.Equal(t, 1, m.eachRow("named", "k {id}", []sheetRow{{pair[0], "", "Ada", "", "1200.0", "2026-01-05"}}, asIs).Completed, pair)
		id, err := json.Marshal(map[string]string{"id": "k " + pair[0]})
		require.NoError(t, err)
		p := m.call(string(id), "import", "-", "--scope", "imported", "--retention", "10d")
		require.Zero(t, p.code, p.err)
		amount, date := amounts[random.IntN(len(amounts))], dates[random.IntN(len(dates))]
		for _, c := range []struct {
			scope string
			row   sheetRow
		}{
			{"ran", sheetRow{pair[1], "", "Ada", "1 Main St", "1200.0", "2026-01-05"}},
			{"ran", sheetRow{pair[1], "", "Ada", "1 Main St", amount, date}},
			{"ran", sheetRow{pair[1], "", "Ada Lovelace", "1 Main St", amount, date}},
			{"named", sheetRow{pair[1], "", "Ada Lovelace", "", amount, date}},
			{"imported", sheetRow{pair[1], "", "Ada", "1 Main St", amount, date}},
		} {
			res := m.eachRow(c.scope, "k {id}", []sheetRow{c.row}, "--dry-run", asIs)
			rejected := strings.Contains(res.said, "invalid list") && strings.Contains(strings.ToUpper(pair[1]), "E") // visibly rounded
			require.True(t, res.HeldBack == 1 || rejected, "%q, then %q: %s", pair[0], c, res.said)
		}
	}
}

func TestRespelledRowsAreReportedAndCountedOnce(t *testing.T) {
	m := newMailer(t)
	sheet := func(format string) (rows []sheetRow) {
		for n := range 30 {
			rows = append(rows, sheetRow{fmt.Sprintf(format, n), "", "Ada", "Main St"})
		}
		return rows
	}
	stats := func() string { return m.call("", "stats", "--scope", "s").out }
	m.eachRow("s", "{id}", sheet("%05d"))
	for _, format := range []string{"%d", "%04d"} {
		rows := sheet(format)
		rows[20][2] = "Grace" + format
		res := m.eachRow("s", "{id}", rows)
		require.Less(t, strings.Count(res.said, "\n"), 10, res.said)
		require.Regexp(t, `(?s)30 rows are held back.*20".*differ.*match in 29 rows, and differ in 1 row.*respelled same.*respelled new`, res.said)
		require.Contains(t, stats(), "s\t30\t30\t0\t0\t0\t30\t")

		rows[20][3] = "Side St" + format
		require.Equal(t, 1, m.eachRow("s", "{id}", rows, "--dry-run").WouldRun)
		require.NotContains(t, m.eachRow("s", "{id}", rows, "--on-respelled", "same", "--on-change", "accept", "--dry-run").said, "accepted")
		rows[20][3] = "Main St"
		require.Zero(t, m.eachRow("s", "{id}", rows, "--on-respelled", "same", "--on-change", "accept").Completed)
		require.Contains(t, stats(), "s\t30\t0\t0\t0\t0\t30\t")
	}
	other := []sheetRow{{"1.0", "", "Alan", "Side St"}}
	require.Zero(t, m.eachRow("s", "{id}", other, "--on-respelled", "same").Completed, "same overrides the other cells")
}
