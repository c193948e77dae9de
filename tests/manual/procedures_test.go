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

	"github.com/idembolt/idem/tests/manual/pages"
)

// A procedure is a script in which a line "<TEXT>" stands for the first block of Backup, Recovery
// or Recipes that has this text. Its other lines cause the trouble, and retry the work that it
// concerns. An item whose name contains "#sha256:" has a hashed key.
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
	"power cut": {
		script: `
			echo three >'#sha256:.log'
			<echo one>
			: >'#sha256:.log.gz'
			<for log in>
			<for log in>
			gzip -t ./*.gz`,
		edits: []string{"gzip -kf {}", `sh -c './effect "$1"; gzip -kf "$1"' sh {}`},
		effects: []string{
			"a.log 1", "b.log 1", "#sha256:.log 1",
			"b.log 1", "#sha256:.log 1", "b.log 2", "#sha256:.log 2",
		},
	},
	"restore and mark": {
		script: `
			<idemctl snapshot backup.db>
			<idemctl restore backup.db>
			<--scope invite --dry-run>
			<--scope invite --mark-done>
			idemctl run --key newsletter$ROUND -- ./effect newsletter
			printf '%s\n' ada bob eve | idemctl each --scope invite$ROUND -- ./effect {}`,
		edits: []string{
			"echo 'mail sent'", "./effect newsletter", "echo invited", "./effect",
			"newsletter", "newsletter$ROUND", "--scope invite", "--scope invite$ROUND",
		},
		effects: []string{"newsletter 1", "ada 1", "bob 1", "eve 1", "newsletter 2", "ada 2", "bob 2", "eve 2"},
	},
	"restore and mark this period's failures": {
		script: `
			invite() { printf '%s\n' ada bob | idemctl each --scope invite$ROUND --once-per month -- ./send {}; }
			news() { idemctl run --key newsletter$ROUND --once-per day -- ./send newsletter; }
			ln -sf /bin/false send && ! invite && ! news
			<idemctl --db idem.db snapshot>
			ln -sf effect send && invite && news
			idemctl restore backup.db
			<--scope invite --mark-done>
			invite && news`,
		edits: []string{
			"echo 'mail sent'", "./send newsletter", "--key newsletter", "--key newsletter$ROUND --once-per day",
			"echo invited", "./send", "--scope invite", "--scope invite$ROUND --once-per month",
		},
		effects: []string{"newsletter 1", "ada 1", "bob 1", "newsletter 2", "ada 2", "bob 2"},
	},
	"restore and mark expired items": {
		script: `
			invite() { printf '%s\n' ada bob | idemctl each --scope invite$ROUND --keep-listed --retention "$1" -- ./effect {}; }
			remind() { idemctl run --scope invite$ROUND --key reminder --retention 1s -- ./effect reminder; }
			remind && invite 1s
			<idemctl --db idem.db snapshot>
			while idemctl get invite$ROUND/bob; do sleep 0.2; done
			idemctl restore backup.db
			<idemctl ls --db backup.db --state expired>
			<--scope invite --mark-done>
			invite 30d && remind`,
		edits: []string{"echo invited", "./effect", "--scope invite", "--scope invite$ROUND --keep-listed"},
		// The reminder relies on expiry, so it must run again.
		effects: []string{"ada 1", "bob 1", "reminder 1", "reminder 1", "ada 2", "bob 2", "reminder 2", "reminder 2"},
	},
	"move a folder": {
		script: `
			printf '#!/bin/sh\n./effect "${1##*/}"\n' >upload.sh && chmod +x upload.sh
			upload() { find "$PWD/$1" -type f | idemctl each --scope upload -- ./upload.sh {}; }
			mkdir inbox$ROUND && touch inbox$ROUND/plain inbox$ROUND/'#sha256:' && upload inbox$ROUND
			touch inbox$ROUND/waiting
			<>new.txt>
			{
			<>new.txt>
			} || true
			touch scans$ROUND/later && upload scans$ROUND`,
		edits: []string{"inbox", "inbox$ROUND", "scans", "scans$ROUND"},
		effects: []string{
			"plain 1", "#sha256: 1", "waiting 1", "later 1",
			"plain 2", "#sha256: 2", "waiting 2", "later 2",
		},
	},
	"redo deleted outputs": {
		script: `
			rm -rf photos
			<cat >copy.sh>
			touch photos/'#sha256:' && ls photos >photos.txt && sh copy.sh --file photos.txt
			rm copies/'#sha256:'
			<cat >redo.sh>
			sh redo.sh`,
		edits: []string{
			"cp photos/{} copies/{}", `sh -c './effect "$1"; cp "photos/$1" copies' sh {}`,
			"mkdir", "mkdir -p",
		},
		effects: []string{"a.jpg 1", "b.jpg 1", "#sha256: 1", "b.jpg 1", "#sha256: 1", "b.jpg 2", "#sha256: 2"},
	},
	"salvage":       {script: "<dd if=/dev/zero>\n<idemctl salvage>\n<idemctl salvage>"},
	"reset journal": {script: "<idemctl reset-journal>"},
	"reset clock":   {script: "<idemctl reset-clock>"},
	"full disk":     {script: "<idemctl purge --expired>"},
	"new machine": {script: `
		nightly() { idemctl snapshot "$1/nightly.db" && idemctl export "$1/nightly.jsonl"; }
		nightly .
		if [ $ROUND = 1 ]; then
		<idemctl snapshot move.db>
		rm idem.db* && mkdir home && mv move.db home
		fi
		export IDEM_DB=$PWD/idem.db && cd home
		<idemctl restore move.db>
		nightly ..`,
	},
	"restore after a job has recreated the store": {script: `
		nightly() { idemctl snapshot backup.db && idemctl export backup.jsonl; }
		nightly && rm idem.db*
		idemctl run --key early -- true
		nightly # exit status 2
		idemctl restore backup.db # exit status 2
		mkdir aside$ROUND && mv idem.db* aside$ROUND
		idemctl restore backup.db
		nightly`,
	},
	"erase a scope": {script: `
		idemctl run --scope pay:acme --key k -- true
		<idemctl purge --scope '*:acme'>
		<idemctl purge --kind idem.released>
		! idemctl get pay:acme/k`,
	},
	"erase a scope with an interrupted key": {
		script: `
			idemctl run --scope pay:acme --key k -- sh -c 'kill -9 $$' || idemctl get pay:acme/k
			<idemctl purge --scope '*:acme'>
			idemctl get pay:acme/k # exit status 3`,
		edits: []string{"--yes", "--yes --state interrupted,retryable"},
	},
	"erase a text": {
		script: `
			bill() { idemctl run --key "billing$ROUND" --once-per month -- sh -c './effect billing; seq 60000; echo cus_7Hq2LmX9aB4k' >/dev/null; }
			refund() { idemctl run --key "refund$ROUND" --on-failure replay -- sh -c './effect refund; echo cus_7Hq2LmX9aB4k >&2; exit 3'; }
			bill && ! refund && grep -q cus_7Hq2LmX9aB4k idem.db
			<idemctl purge --keep-keys>
			! grep -q cus_7Hq2LmX9aB4k idem.db
			bill # exit status 77
			refund # exit status 3`,
		edits:   []string{"idemctl purge", "idemctl purge --yes"},
		effects: []string{"billing 1", "refund 1", "billing 2", "refund 2"},
	},
	"export": {script: "<idemctl export all.jsonl>\nmv new.db idem.db"},
	"merge": {
		script: `
			batch() { printf '%s\n' ada '#sha256:' | idemctl each --scope other$ROUND --input effect "$@" -- ./effect {}; }
			watch() { idemctl run --key other$ROUND --on-change rerun "$@" -- ./effect other; }
			daily() { idemctl run --key daily$ROUND --retention 20h "$@" -- ./effect daily; }
			batch --db old.db --on-change rerun && watch --db old.db && daily --db old.db
			<idemctl export --db old.db>
			batch --accept-command --on-change accept && watch --mark-done --force && daily --mark-done --force
			batch --on-change rerun && watch && daily
			idemctl ls --id daily$ROUND --expires-within 21h -o name | grep -q .`,
		effects: []string{"ada 1", "#sha256: 1", "other 1", "daily 1", "ada 2", "#sha256: 2", "other 2", "daily 2"},
	},
}

var (
	blockReference = regexp.MustCompile(`(?m)^\t*<(.*)>$`)
	shownExitCode  = regexp.MustCompile(`(?m)^exit code (\d+)$`)
	changesAStore  = regexp.MustCompile(`idemctl (run|each|resolve|restore|salvage|import|extend|compact|reset-|purge --[^d])`)
)

// testProcedures follows each procedure twice, with more work in between, and then retries all work.
func testProcedures(t *testing.T, root, bin string) {
	t.Parallel()
	printed := shellBlocks(t, root, "docs/backup.md", "docs/recovery.md")
	untested := slices.DeleteFunc(slices.Clone(printed), func(text string) bool { return !changesAStore.MatchString(text) })
	printed = append(printed, shellBlocks(t, root, "docs/recipes.md")...)
	for name, p := range procedures {
		typed := strings.NewReplacer(append([]string{"billing.db", "idem.db", "main.db", "idem.db"}, p.edits...)...)
		script := func(before, after string) string {
			return blockReference.ReplaceAllStringFunc(p.script, func(line string) string {
				part := blockReference.FindStringSubmatch(line)[1]
				found := blockWith(t, printed, part)
				untested = slices.DeleteFunc(untested, func(text string) bool { return text == found })
				return before + typed.Replace(found) + after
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

func blockWith(t *testing.T, blocks []string, part string) string {
	i := slices.IndexFunc(blocks, func(text string) bool { return strings.Contains(text, part) })
	require.NotEqual(t, -1, i, "no block has %s", part)
	return blocks[i]
}

func shellBlocks(t *testing.T, root string, names ...string) (texts []string) {
	for _, name := range names {
		page, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		blocks, err := pages.Blocks(string(page))
		require.NoError(t, err)
		for _, b := range blocks {
			text := strings.Join(b.Lines, "\n")
			if b.Language == "sh" {
				texts = append(texts, text)
			} else if shown := shownExitCode.FindStringSubmatch(text); shown != nil && len(texts) > 0 {
				// A procedure compares no output, so it checks the exit code that the page shows.
				last := &texts[len(texts)-1]
				*last = strings.Replace(*last, `; echo "exit code $?"`, " # exit status "+shown[1], 1)
			}
		}
	}
	return texts
}
