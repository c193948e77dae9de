//go:build linux

package manual_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A procedure is a script in which a line "<TEXT>" stands for the first block of Backup or Recovery
// that has this text. Its other lines cause the trouble, and retry the work that it concerns.
type procedure struct {
	script  string
	edits   []string // pairs of a printed text and what an operator types instead
	effects []string // of the script's own jobs in both rounds
}

var procedures = map[string]procedure{
	"resolve": {
		script: `
			<export IDEM_DB=>
			<idemctl resolve charge/7>
			<rm crash>`,
		edits:   []string{`echo "charged invoice $1"`, `./effect "invoice $1"`},
		effects: []string{"invoice 9 1"},
	},
	"power cut": {script: `
		<echo one>
		<idemctl ls --scope pack>
		gzip -t a.log.gz b.log.gz`,
	},
	"restore and mark": {
		script: `
			<idemctl snapshot backup.db>
			<idemctl restore backup.db>
			<idemctl run --key newsletter --mark-done>
			idemctl run --key newsletter -- ./effect newsletter`,
		edits:   []string{"echo 'mail sent'", "./effect newsletter"},
		effects: []string{"newsletter 1"},
	},
	"restore and record this period": {
		script: `
			mail() { printf '%s\n' ada bob | idemctl each --scope mail --once-per month -- sh -c '[ -z "$DOWN" ] && ./effect "$1"' sh {}; }
			backup() { idemctl run --key backup --once-per day -- ./effect backup; }
			DOWN=1 mail || true
			<idemctl --db idem.db snapshot>
			mail && backup
			scope=$(idemctl ls --prefix mail@ --limit 1 -o name | cut -d/ -f1)
			id=$(idemctl ls --prefix run/backup@ -o name | cut -d/ -f2-)
			idemctl restore backup.db
			<printf '%s\n' ada bob>
			mail && backup`,
		edits:   []string{"mail@2026-11@UTC", `"$scope"`, "backup@2026-11-30@UTC", `"$id"`},
		effects: []string{"ada 1", "bob 1", "backup 1"},
	},
	"record an earlier period": {
		script: `
			<printf '%s\n' ada bob>
			idemctl run --key backup --once-per day -- ./effect backup`,
		effects: []string{"backup 1"},
	},
	"restore and keep renewed keys": {
		script: `
			upload() { echo "$1$ROUND" | idemctl each --scope upload --keep-listed --retention "$2" -- ./effect; }
			killed() { ! idemctl run --scope upload --key "killed$ROUND" --retention "$1" -- sh -c './effect stopped; kill -9 $$'; }
			killed 1s && upload expiring 1h && upload expired 1s
			<idemctl --db idem.db snapshot>
			while idemctl get "upload/expired$ROUND"; do sleep 0.2; done
			idemctl restore backup.db
			<idemctl extend --scope upload>
			[ -z "$(idemctl ls --scope upload --expires-within 29d -o name)" ]
			killed 30d && upload expiring 30d && upload expired 30d`,
		effects: []string{"expiring1 1", "expired1 1", "stopped 1", "expiring2 2", "expired2 2", "stopped 2"},
	},
	"salvage":       {script: "<dd if=/dev/zero>\n<idemctl salvage>"},
	"reset journal": {script: "<idemctl reset-journal>"},
	"reset clock":   {script: "<idemctl reset-clock>"},
	"full disk":     {script: "<idemctl purge --expired>"},
	"patient job":   {script: "<idemctl run --db idem.db --key report>", edits: []string{"./report", "./effect report", " --tz UTC", ""}, effects: []string{"report 1"}},
	"new machine": {script: `
		if [ $ROUND = 1 ]; then
		<idemctl snapshot move.db>
		rm idem.db*
		fi
		<idemctl restore move.db>`,
	},
	"erase a scope": {script: `
		idemctl run --scope pay:acme --key k -- true
		<idemctl purge --scope '*:acme'>
		<idemctl purge --kind idem.released>
		! idemctl get pay:acme/k`,
	},
	"erase a text": {
		script: `
			bill() { idemctl run --key "billing$ROUND" --once-per month -- sh -c './effect billing; seq 60000; echo cus_7Hq2LmX9aB4k' >/dev/null; }
			bill && idemctl run --scope pay --key k -- echo cus_7Hq2LmX9aB4k && grep -q cus_7Hq2LmX9aB4k idem.db
			<idemctl ls --scope run --contains>
			<idemctl purge --contains>
			! idemctl get pay/k && ! grep -q cus_7Hq2LmX9aB4k idem.db && bill`,
		edits:   []string{"idemctl purge", "idemctl purge --yes"},
		effects: []string{"billing 1", "billing 2"},
	},
	"export": {script: "<idemctl export --with-secret>\nmv new.db idem.db"},
	"merge": {
		script: `
			other() { idemctl run --db "$1" --key "other$ROUND" -- ./effect other; }
			rm -f old.db && idemctl snapshot old.db && other old.db
			for scope in $(idemctl ls --db old.db --limit 0 -o name | cut -d/ -f1 | sort -u); do
			<idemctl ls --db old.db>
			done || true
			[ -z "$(idemctl ls --id "other$ROUND" --expires-within 29d -o name)" ]
			other idem.db`,
		edits:   []string{"mail", `"$scope"`},
		effects: []string{"other 1", "other 2"},
	},
}

var (
	blockReference = regexp.MustCompile(`(?m)^\t*<(.*)>$`)
	changesAStore  = regexp.MustCompile(`idemctl (run|each|resolve|restore|salvage|import|extend|compact|reset-|purge --[^d])`)
)

// testProcedures follows each procedure twice, with more work in between, and then retries all work.
func testProcedures(t *testing.T, root, bin string) {
	t.Parallel()
	printed := shellBlocks(t, root, "docs/backup.md", "docs/recovery.md")
	untested := slices.DeleteFunc(slices.Clone(printed), func(text string) bool { return !changesAStore.MatchString(text) })
	for name, p := range procedures {
		typed := strings.NewReplacer(append([]string{"billing.db", "idem.db", "main.db", "idem.db"}, p.edits...)...)
		script := func(before, after string) string {
			return blockReference.ReplaceAllStringFunc(p.script, func(line string) string {
				part := blockReference.FindStringSubmatch(line)[1]
				i := slices.IndexFunc(printed, func(text string) bool { return strings.Contains(text, part) })
				require.NotEqual(t, -1, i, "no block has %s", part)
				untested = slices.DeleteFunc(untested, func(text string) bool { return text == printed[i] })
				return before + typed.Replace(printed[i]) + after
			})
		}
		// The second time, a command may fail. A terminal then continues with the next pasted line.
		first, second := script("", ""), script("{\n", "\n} || true")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newLivedStore(t, bin)
			s.work("1", true)
			s.shell("1", first)
			s.work("2", true)
			s.shell("2", second)

			want := slices.Clone(p.effects)
			for _, round := range []string{"1", "2"} {
				s.work(round, false)
				for _, effect := range livedEffects {
					want = append(want, effect+" "+round)
				}
			}
			require.ElementsMatch(t, want, s.allEffects())
		})
	}
	require.Empty(t, untested, "add these blocks to a procedure")
}

func shellBlocks(t *testing.T, root string, pages ...string) (texts []string) {
	for _, name := range pages {
		page, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		blocks, err := fencedBlocks(string(page))
		require.NoError(t, err)
		for _, b := range blocks {
			if b.language == "sh" {
				texts = append(texts, strings.Join(b.lines, "\n"))
			}
		}
	}
	return texts
}
