package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The guide's commands import the finished items, and the job then runs only the new one.
func TestImportGuideKeepsItemsFromRunning(t *testing.T) {
	t.Parallel()
	var commands []string
	for _, block := range strings.Split(fromGuide(t, "importing.md", "## Items of each\n", "\n## "), "```sh\n")[1:] {
		command, _, _ := strings.Cut(block, "```")
		commands = append(commands, command)
	}
	require.Len(t, commands, 3)
	list, column, printed := commands[0], commands[1], commands[2]
	long := "https://example.com/?q=" + strings.Repeat("x", 300)
	const invoices = "--scope invoice --format csv --key '{customer}-{month}' --file all -- echo ran {customer}"
	for name, c := range map[string]struct{ command, file, done, added, job string }{
		"list": {list, "done.txt", "a, b.pdf\n c\td \n" + long + "\n", "new\n", "--scope fetch --file all -- echo ran {}"},
		"several lists": {
			list, "done.txt", "a%3Ab:50%25\n", "",
			"--scope fetch --file hosts --file sizes -- echo ran {1}",
		},
		"one column": {
			column, "done.csv", "name,id,status,expires\n\"Lovelace, Ada\", 007 ,gold,2001-01-01\nGrace,8,pending,\n", "new,9,gold,\n",
			"--scope welcome --format csv --key '{id}' --file all -- echo ran {name}",
		},
		"one field": {
			column, "done.csv", `{"id":7,"name":"Ada","status":"gold"}` + "\n", `{"id":8,"name":"new"}`,
			"--scope welcome --format jsonl --key '{id}' --file all -- echo ran {name}",
		},
		"several columns": {printed, "done.csv", "month;customer\n01; Ada \n02;Ada\n01;\"-n; 5%\\c\"\n", "01;new\n", invoices},
		"long ids":        {printed, "done.csv", "customer,month\n" + long + ",01\n" + long + ",02\n", "new,01\n", invoices},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := install(t)
			shell := i.cron(t)
			i.write(t, c.file, c.done)
			i.write(t, "all", c.done+c.added)
			i.write(t, "hosts", "a:b\nnew\n")
			i.write(t, "sizes", "50%\n")
			said := shell("export TMPDIR=$ROOT\n" + c.command)
			require.Contains(t, said, "Imported")
			require.NotContains(t, strings.ToLower(said), "warning")
			require.Equal(t, "ran new\n", shell("idemctl -q each "+c.job))
		})
	}
}
