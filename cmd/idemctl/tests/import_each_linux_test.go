package tests

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// The guide's commands record the finished items, and the job then runs only the new one.
func TestImportGuideKeepsItemsFromRunning(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	var commands []string
	for _, block := range strings.Split(fromGuide(t, "importing.md", "## Items of each\n", "\n## "), "```sh\n")[1:] {
		command, _, _ := strings.Cut(block, "```")
		commands = append(commands, command)
	}
	require.Len(t, commands, 2)
	mark, column := commands[0], commands[1]
	long := "https://example.com/?q=" + strings.Repeat("x", 300)
	const invoices = "--scope invoice --format csv --key '{customer}-{month}' --file all -- ./invoice.sh {customer} {amount}"
	for name, c := range map[string]struct{ command, done, added, job string }{
		"one column": {
			column, "name,id,status,expires\n\"Lovelace, Ada\", 007 ,gold,2001-01-01\nGrace,8,pending,\n", "new,9,gold,\n",
			"--scope welcome --format csv --key '{id}' --file all -- echo ran {name}",
		},
		"one field": {
			column, `{"id":7,"name":"Ada","status":"gold"}` + "\n", `{"id":8,"name":"new"}`,
			"--scope welcome --format jsonl --key '{id}' --file all -- echo ran {name}",
		},
		"several columns": {mark, "month;customer;amount\n01; Ada ;5\n02;Ada;5\n01;\"-n; 5%\\c\";5\n", "01;new;5\n", invoices},
		"long ids":        {mark, "customer,month,amount\n" + long + ",01,5\n" + long + ",02,5\n", "new,01,5\n", invoices},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := install(t)
			shell := i.cron(t)
			i.write(t, "done.csv", c.done)
			i.write(t, "all", c.done+c.added)
			i.write(t, "invoice.sh", "#!/bin/sh\n"+`echo ran "$1"`)
			said := shell(c.command)
			require.Regexp(t, "Imported|marked as done", said)
			require.NotContains(t, strings.ToLower(said), "warning")
			require.Equal(t, "ran new\n", shell("idemctl -q each "+c.job))
		})
	}
}
